certificates "$1"
