# The first process of a sandbox. It runs in new namespaces, makes the directory $1 their root, and lives until its input is closed.
set -eu
mount --bind "$1" "$1"
cd "$1"
mkdir -p dev outside

mount -t proc proc proc
mount -t sysfs sysfs sys
mount -t tmpfs tmpfs run
# The engines read the machine's cgroups. They cannot change them, because the sandbox's root does not own them.
mount --rbind /sys/fs/cgroup sys/fs/cgroup

# A user namespace cannot create devices, so it borrows the harmless devices of the machine.
mount -t tmpfs -o mode=755 tmpfs dev
for device in null zero full random urandom tty; do
  touch dev/$device
  mount --bind /dev/$device dev/$device
done
mkdir dev/pts dev/shm
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx
ln -s /proc/self/fd dev/fd
ln -s fd/0 dev/stdin
ln -s fd/1 dev/stdout
ln -s fd/2 dev/stderr

pivot_root . outside
cd /
hash -r
umount --lazy /outside
# The kubelet needs its mounts to propagate into containers.
mount --make-rshared /

ip link set lo up
hostname sandbox
echo '127.0.0.1 localhost sandbox' >/etc/hosts
# This is the resolver of slirp4netns, which exists only while an image is built.
echo 'nameserver 10.0.2.3' >/etc/resolv.conf

echo ready
exec catatonit -- cat
