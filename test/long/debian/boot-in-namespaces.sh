#!/bin/sh
# Process 1 of new mount, PID, UTS, IPC, network and cgroup namespaces: mounts a machine and starts its systemd.
# The working directory has upper, work and merged. ROOT is the root file system, SHARED appears as /srv,
# and PORT is the name of the machine's link to the bridge in the network namespace LAN.
set -eu
[ $$ = 1 ]
ip link add en0 address "$MAC" type veth peer name "$PORT" netns "$LAN"
ip -netns "$LAN" link set "$PORT" master lan up

mount -t overlay -o "lowerdir=$ROOT,upperdir=upper,workdir=work" overlay merged
cd merged
# Docker cannot put its overlays on another overlay.
for name in docker containerd; do mkdir -p ../$name var/lib/$name; mount --bind ../$name var/lib/$name; done
mount --bind -o ro "$SHARED" srv

# The kernel belongs to the real machine, so only the settings of these namespaces can be changed.
mount -t proc proc proc
for path in sys sys/net sys/kernel/hostname; do mount --bind proc/$path proc/$path; done
mount -o remount,bind,ro proc/sys
mount -t sysfs -o ro sysfs sys
mount -t cgroup2 cgroup2 sys/fs/cgroup
mount -t tmpfs -o nosuid,nodev,noexec,mode=755 tmpfs run
mount -t tmpfs -o mode=755 tmpfs dev
mkdir dev/pts dev/shm dev/net
for device in null zero full random urandom tty net/tun; do cp -a /dev/$device dev/$device; done
mount -t devpts -o newinstance,ptmxmode=666 devpts dev/pts
ln -s pts/ptmx dev/ptmx

pivot_root . mnt
cd /
/usr/bin/umount --lazy /mnt
/usr/bin/mount --make-rshared /
exec /usr/bin/env -i container=other /lib/systemd/systemd
