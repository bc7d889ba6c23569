// Each script runs in the work directory of one volume, with private mounts. `$source` is the volume, and `$name` is both
// its name and the relative path of its copy.

/** A later write can leave the times of a file unchanged if they are younger than this. Some file systems count seconds. */
export const timestampMarginMs = 1_100;

/**
 * Lists every entry with its inode and change time, which a pod cannot set. `.settled` omits the entries that changed
 * after `$recent`, and `.stale` has those that the copy may lack.
 */
const list = String.raw`
[ "$mode" = paused ] || sync -f "$source"
entry='%y %k %i %C@ %P\0'
complete=1
find "$source/" -xdev -fprintf .all "$entry" ! -newerct "$recent" -fprintf .settled "$entry" || complete=0
for list in .all .settled; do sort -z -S 32M -T . -o $list $list; done
touch .copied-all .copied-settled
comm -z -23 .all .copied-settled >.stale
`;

/**
 * Prints the KiB of all and of stale entries, the bytes of `.stale`, and 1 if the list is as it was before the copy.
 * It syncs first, because a write through a memory map updates the times only if its page was clean.
 */
const scan = String.raw`${list}
for list in .all .stale; do
  cut -z -d ' ' -f 2,3 $list | tr '\0' '\n' | sort -u -S 32M -T . | awk '{ sum += $1 } END { printf "%.0f\n", sum }'
done
wc -c <.stale
if [ -z "$(comm -z -3 .all .copied-all | head -c 2)" ]; then echo $complete; else echo 0; fi
`;

const rememberList = 'cp .all .copied-all; cp .settled .copied-settled';

/**
 * Updates the copy with rsync, and prints its exit code. rsync compares only sizes and modification times, so stale files
 * are removed first. Both steps see only the volume and its copy, so no link leads elsewhere.
 */
const stage = String.raw`
command -v rsync >/dev/null || { echo 'rsync is not installed: install the package rsync on this node' >&2; exit 127; }
if [ "$mode" = paused ]; then ${list} [ $complete = 1 ]; fi
${rememberList}
mkdir -p .root "$name"
mount -n -t tmpfs -o size=64m,mode=700 tmpfs .root
mkdir .root/from .root/to .root/tools
programs="$(command -v rsync) $(command -v rm)"
cp -L $programs .root/tools
cp -L --parents $(ldd $programs 2>/dev/null | grep -o '[[:space:]]/[^ ]*' | sort -u) .root
mount -n -o remount,bind,ro .root
mount -n --bind "$source" .root/from
mount -n -o remount,bind,nodev,nosuid,noexec,ro .root/from
mount -n --bind "$name" .root/to
mount -n -o remount,bind,nodev,nosuid,noexec .root/to
sed -z -n -E 's|^[^d] [^ ]+ [^ ]+ [^ ]+ |/to/|p' .stale | xargs -0 -r chroot .root /tools/rm -rf --
code=0
chroot .root /tools/rsync --archive --hard-links --acls --xattrs --sparse --numeric-ids --delete-before \
  --modify-window=-1 '--filter=-x system.*' '--filter=-x trusted.SGI_ACL_*' /from/ /to/ >&2 || code=$?
case $code in 0 | 23 | 24) echo $code ;; *) exit $code ;; esac
`;

/** Before Linux 5.18, a clone cannot cross mounts. So one mount that follows no link covers the volume and its copy. */
const withoutLinks = `
work=$(pwd -P) volumes=$(readlink -f "$(dirname "$source")")
[ "$(stat -c %d:%F "$source")" = "$(stat -c %d:%F .)" ]
if mountpoint -q "$source"; then exit 1; fi
mount -n --bind "$volumes" "$volumes"
mount -n -o remount,bind,nodev,nosymfollow "$volumes"
cd "$work"
ln -sfn . .link
[ ! -e .link/ ]
`;

/** Fails unless `clone` can work. */
const probe = `echo >.probe; cp --reflink=always .probe .probe-clone; ${withoutLinks}`;

/** Prints what rsync would: 0, or 23 if files are missing. */
const clone = `${withoutLinks}
if [ "$mode" != paused ]; then ${rememberList}; fi
rm -rf --one-file-system "./$name"
if cp -a -x --reflink=always -T "$volumes/$name" "./$name"; then echo 0; else echo 23; fi
`;

/** A pod can replace a host directory or a parent with a link. The working directory holds on to it after the check. */
const hostSource = `
mkdir -p "$3/.source"
cd -P "$source"
[ "$(pwd -P)" = "$source" ] || { echo "$source leads through a symbolic link" >&2; exit 1; }
mount -n --no-canonicalize --bind . "$3/.source"
source=$3/.source
`;

const scripts = { scan, stage, probe, clone, remember: rememberList, sync: 'sync -f "$source"' };

export type ScriptName = 'scan' | 'stage' | 'probe' | 'clone' | 'remember' | 'sync';

/** The script is the first process of a PID namespace. It exits with all others when the agent's descriptor 3 closes. */
export function captureScript(name: ScriptName, { isOnHost }: { readonly isOnHost?: true }): string {
  return `
set -eu
source=$1 name=$2 mode=$4 recent=$5
mkdir -p -m 700 "$(dirname "$3")" "$3"
${isOnHost ? hostSource : ''}
cd "$3"
trap 'exit 1' TERM
(read -r _ <&3 || kill $$) &
(${scripts[name]}) &
wait $!
`;
}
