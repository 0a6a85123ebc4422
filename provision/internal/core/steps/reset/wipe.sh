wipe
