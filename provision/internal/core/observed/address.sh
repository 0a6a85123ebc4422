PATH=$PATH:/usr/sbin:/sbin
exec ip -o address show to "$1"
