bird
