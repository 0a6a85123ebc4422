# Has Felix write its rules at once. Felix ends on SIGHUP, and the supervisor in calico-node starts it again. BIRD and
# the BGP sessions are not affected.
#
# A Felix that is not pinned yet could come back with the other backend. It is left to notice the loss by itself.
if pid=$(pinned_felix); then kill -HUP "$pid" || :; fi
