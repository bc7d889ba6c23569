// Each script runs in the work directory of one volume, with private mounts. `$source` is the volume, and `$name` is both
// its name and the relative path of its copy.
import {
  cloneCommand,
  cloneProbe,
  confinedMount,
  programRoot,
  remountWithoutLinks,
  requireRsync,
  rsyncDirectoryOptions,
  rsyncTreeOptions,
} from '../file-system/tree-commands.ts';
import { type HostSource, hostView } from './host-view.ts';

/** A later write can leave the times of a file unchanged if they are younger than this. Some file systems count seconds. */
export const timestampMarginMs = 1_100;

const entry = String.raw`'%y %k %i %C@ %P\0'`;

/** What a volume and its clone have in common. */
const shapeTo = (file: string): string =>
  String.raw`\( -type d -fprintf ${file} 'd 0 0 %P\0' -o -fprintf ${file} '%y %s %T@ %P\0' \)`;

/**
 * Lists every entry with its inode and change time, which a pod cannot set. `.settled` omits the entries that changed
 * after `$recent`, and `.stale` has those that the copy may lack. `.links` has the files with several names.
 */
const list = String.raw`
[ "$mode" = paused ] || sync -f "$content"
complete=1
find "$source/" -xdev ${shapeTo('.shape')} \( -type d -o -links 1 -o -fprintf .links '%i/%P\0' \) \
  -fprintf .all ${entry} ! -newerct "$recent" -fprintf .settled ${entry} || complete=0
sort -z -S 32M -T . -o .all .all &
sort -z -S 32M -T . -o .settled .settled
wait $!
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
const stage = `
${requireRsync}
if [ "$mode" = paused ]; then ${list} [ $complete = 1 ]; fi
${rememberList}
mkdir -p .root "$name"
${programRoot('.root', ['rsync', 'rm'])}
mkdir .root/from .root/to
mount -n -o remount,bind,ro .root
${confinedMount('"$source"', '.root/from', 'ro', '$bind')}
${confinedMount('"$name"', '.root/to', 'rw')}
sed -z -n -E 's|^[^d] [^ ]+ [^ ]+ [^ ]+ |/to/|p' .stale | xargs -0 -r chroot .root /tools/rm -rf --
code=0
chroot .root /tools/rsync ${rsyncTreeOptions} --delete-before /from/ /to/ >&2 || code=$?
case $code in 0 | 23 | 24) echo $code ;; *) exit $code ;; esac
`;

/** Before Linux 5.18, a clone cannot cross mounts. So one mount that follows no link covers the volume and its copy. */
const withoutLinks = `
work=$(pwd -P) volumes=$(readlink -f "$(dirname "$source")")
[ "$(stat -c %d:%F "$source")" = "$(stat -c %d:%F .)" ]
if mountpoint -q "$source"; then exit 1; fi
mount -n --bind "$volumes" "$volumes"
${remountWithoutLinks('"$volumes"')}
cd "$work"
ln -sfn . .link
[ ! -e .link/ ]
`;

/** Fails unless `clone` can work. */
const probe = `${cloneProbe}\ncan_clone${withoutLinks}`;

/** A volume with more entries is cloned before the pause. A clone of this many takes about 0.1 s. */
const clonedInPauseMax = 2_000;

const hasManyFiles = `
count=$(find "$source/" -xdev -printf . 2>/dev/null | head -c ${clonedInPauseMax + 1} | wc -c)
echo $((count > ${clonedInPauseMax}))
`;

export const missingWatcher = 'inotifywait is not installed';

/** Watches the directories that exist now, and lists them in `.watched`. Its own recursion would miss some. */
const watch = String.raw`${withoutLinks}
: >.watched
command -v inotifywait >/dev/null || { echo ${missingWatcher} >&2; exit 127; }
mkdir -p .barrier
find "$volumes/$name" -xdev -name '*
*' -prune -o -type d -printf '%i/%P\0' 2>/dev/null | sort -z -S 32M -T . >.watched
{ echo "$work/.barrier"; sed -z 's|^[^/]*|.|' .watched | tr '\0' '\n'; } >.watch-list
cd "$volumes/$name"
exec inotifywait --monitor --fromfile "$work/.watch-list" --no-newline --format '%e %w%f%0' \
  --event modify,attrib,close_write,move,move_self,create,delete,delete_self,unmount,q_overflow
`;

const hasOtherErrors = `grep -qv 'No such file or directory$' .errors`;

/** Lists the shape of the clone in `.cloned`, and its own inodes and change times in `.clone-entries`. */
const listClone = `
find "./$name" ${shapeTo('.cloned')} -fprintf .clone-entries ${entry}
sort -z -S 32M -T . -o .cloned .cloned
for list in .caught-up .listed; do : >$list; done
`;

/** Lists the volume's files by inode in `.inodes`, and prints the directories without a watch. */
const index = `(${listClone}) &
by_inode() { sed -z -n "$1" .copied-all | cut -z -d ' ' -f 3,5- | sed -z 's| |/|' | sort -z -S 32M -T .; }
by_inode '/^d/!p' >.inodes
for list in .looked-up .caught-up-inodes .replaced; do : >$list; done
by_inode '/^d/p' | comm -z -23 - .watched | cut -z -d / -f 2-
wait $!
`;

/**
 * Writes through a memory map or asynchronous I/O cause no event until the file is closed. So this prints the files that
 * any process has open for writing or in a shared mapping, and then creates the file that its input names. It searches
 * the long list `.inodes` only once for each. Files that were created or renamed since are in `.caught-up-inodes`.
 * Its own open file shows that the search works. Mappings count on any device, because btrfs reports another one there.
 */
const openFiles = String.raw`
exec 5>.own
find /proc/[0-9]*/fd -maxdepth 1 -type l -perm -u=w -lname '/*' -print0 >.descriptors 2>/dev/null || true
timeout -s KILL 2 xargs -0 stat -L -c '%d %i' <.descriptors >.stats 2>/dev/null || [ $? = 123 ]
grep -qx "$(stat -c '%d %i' .own)" .stats
{
  sed -n "s/^$(stat -c %d .) //p" .stats
  grep -ahs '^[^ ]* ...s ' /proc/[0-9]*/maps | cut -d ' ' -f 5
} | sort -u >.open
comm -23 .open .looked-up | tr '\n' '\0' >.wanted
join -z -t / .wanted .inodes >.found
sort -z -u -S 32M -T . -o .caught-up-inodes .caught-up-inodes
tr '\n' '\0' <.open | join -z -t / - .caught-up-inodes >>.found
cut -z -d / -f 2- .found
sort -u -o .looked-up .looked-up .open
: >".barrier/$(cat <&4)"
`;

/** Clones the paths of its input. Only one run of cp keeps hard links, so `limits` can make it fail if it needs several. */
const cloneEntries = (limits = ''): string => `xargs -0 -r ${limits} ${cloneCommand} --parents -t "$work" --`;

const copyDirectories = `rsync --from0 --files-from=.directories ${rsyncDirectoryOptions} "$volumes/" ./ >&2`;

/** Passes on the paths of its input for which the test holds. */
const select = (test: string): string =>
  String.raw`xargs -0 -r sh -c 'for path; do if [ -L "$path" ] || ${test}; then printf "%s\0" "$path"; fi; done' sh`;

/** Replaces the paths of `.listed`. It prints 0 and exits if a file has several names, because an event has only one. */
const replaceEntries = String.raw`
existing() { ${select('[ -e "$path" ]')}; }
files() { xargs -0 -r sh -c 'find "$@" -xdev ! -type d -printf "%n %i %C@\n"' sh; }
existing <.listed >.remove
files <.remove >.removed
(cd "$volumes"; existing) <.listed >.add
(cd "$volumes"; files) <.add >.added
if grep -qv '^1 ' .removed .added; then echo 0; exit; fi
xargs -0 -r rm -rf --one-file-system -- <.remove
(cd "$volumes"; ${cloneEntries()}) <.add
cat .added >>.replaced
`;

/** Replaces the files of its input while the pods run, and prints 1 if that has worked for all that still exist. */
const catchUp = String.raw`${withoutLinks}
cat <&4 >.listed
cat .listed >>.caught-up
{
  ${replaceEntries}
  (cd "$volumes"; xargs -0 -r stat --printf '%i/%n\0' --) <.add | sed -z 's|/[^/]*||' >>.caught-up-inodes
} 2>.errors || true
if ${hasOtherErrors}; then echo 0; else echo 1; fi
`;

/** Its input has the changed entries, each after an `e`, and the directories, each after a `d`. It prints 1 at the end. */
const replaceListed = `${withoutLinks}
: >.paused
cat <&4 >.changes
sed -z -n 's/^e//p' .changes >.listed
sed -z -n 's/^d//p' .changes >.directories
${replaceEntries}
[ ! -s .directories ] || ${copyDirectories}
echo 1
`;

/** Turns paths in the volume into sorted paths in the work directory. */
const named = String.raw`named() { sed -z "s|^|$name/|; s|/\$||" | sort -z -u -S 32M -T .; }`;

/**
 * Brings the clone to the state of the last list. It replaces what has a new change time, differs from `.cloned` or was
 * replaced since that list, with its other names. `lenient` lets a step fail because entries have vanished.
 */
const update = String.raw`
for list in .shape .links; do sort -z -S 32M -T . -o $list $list; done
paths() { sed -z -n "$1" "$2" | cut -z -d ' ' -f "$3"; }
${named}
lenient() { "$@" || { failed=$?; [ "$mode" != paused ] && { [ $failed = 123 ] || [ $failed = 23 ] || [ $failed = 24 ]; }; }; }
comm -z -13 .cloned .shape >.new
comm -z -23 .cloned .shape >.gone
(cd "$volumes"; ${select('{ [ -e "$path" ] && [ ! -d "$path" ]; }')}) <.caught-up >.again
{ paths '/^d/!p' .stale 5-; paths '/^d/!p' .new 4-; cut -z -d / -f 2- .again; } | named >.add
cut -z -d / -f 2- .links | named | comm -z -12 - .add >.named-links
(cd "$volumes"; lenient xargs -0 -r stat --printf '%i\0' --) <.named-links >.stale-inodes
sort -z -u -S 32M -T . .stale-inodes | join -z -t / - .links >.linked
cut -z -d / -f 2- .linked | named | sort -z -u -S 32M -T . -o .add - .add
{ paths '/^d/p' .stale 5-; paths '/^d/p' .new 4-; } | named >.directories
cat .add .directories | sed -z 's|/[^/]*$||' | sort -z -u -S 32M -T . -o .directories - .directories
paths p .gone 4- | named | sort -z -u - .caught-up .add | xargs -0 -r rm -rf --one-file-system --
single=
[ ! -s .linked ] || single='-x -n 1000000 -s 1000000'
(cd "$volumes"; lenient ${cloneEntries('$single')}) <.add
[ ! -s .directories ] || lenient ${copyDirectories}
${rememberList}
`;

const listAll = `${list}[ $complete = 1 ]`;

const replaceStale = `${withoutLinks}${listAll}${update}`;

/**
 * Updates a prepared tree and prints 0, or fails. `.prepared` says that `.cloned` and `.copied-settled` describe
 * the present clone. A vanished entry is left to the next list, which shows the change.
 */
const fromPrepared = `
rm .prepared${withoutLinks}if [ "$mode" = paused ]; then ${listAll}; fi
exec 2>.errors
${update}
if grep -qv -e 'No such file or directory' -e '^rsync error: some files' .errors; then exit 1; fi
echo 0
`;

const cloneAll = `${withoutLinks}
rm -f .prepared
if [ "$mode" = paused ]; then ${list} fi
${rememberList}
rm -rf --one-file-system "./$name"
code=0
${cloneCommand} -T "$volumes/$name" "./$name"`;

/** Prints what rsync would: 0, or 23 if files are missing. */
const clone = `${cloneAll} || code=23
echo $code
`;

/** Fails if an entry is incomplete for another reason than that it has vanished. */
const cloneEarly = `${cloneAll} 2>.errors || code=$?
[ $code -le 1 ]
if ${hasOtherErrors}; then exit 1; fi
`;

/** After a pass that has cloned every file. */
const markPrepared = `${listClone}: >.prepared`;

/** Removes the files that `.copied-settled` does not list from the clone, which is then a prepared tree. */
const keepListed = String.raw`
${named}
find "./$name" ! -type d -printf '%P\0' | named >.present
sed -z -n '/^d/!p' .copied-settled | cut -z -d ' ' -f 5- | named | comm -z -13 - .present | xargs -0 -r rm -f --
${markPrepared}
`;

/** Forgets the entries that the volume with this path no longer has. */
const forgetChanged = (volume: string): string => `
find ${volume} -xdev -fprintf .now ${entry} 2>/dev/null || [ -d ${volume} ]
sort -z -S 32M -T . .now | comm -z -12 - .copied-settled >.kept
mv .kept .copied-settled
`;

/**
 * Leaves only the files that have not changed since they were listed, so that the volume copies no block on a write. The
 * paths that events have named go too, because a directory can return to its place without a change of its files.
 */
const trim = `${withoutLinks}
rm -f .prepared
touch .caught-up .listed
cat .caught-up .listed | xargs -0 -r rm -rf --one-file-system --
${forgetChanged('"$source/"')}${keepListed}`;

/**
 * Turns a prepared tree of the origin into one of the volume, which began as a capture of that origin. A file stays if
 * both were cloned from its present state. The input has the origin's name and the directory with that capture's lists.
 */
const inherit = `${withoutLinks}
rm .prepared
read -r origin lists <&4
mv "./$origin" "./$name"
comm -z -12 "../../$lists/.copied-settled" .copied-settled >.kept
mv .kept .copied-settled
${forgetChanged('"$volumes/$origin/"')}${keepListed}
sed -z '/^d/d' "../../$lists/.clone-entries" | sort -z -S 32M -T . >.copied-settled
`;

/** Prints 1 if a file has last changed before the pause, and was cloned neither early nor in the pause since. */
const missed = String.raw`
find "$source/" -xdev ! -type d ! -newercm .paused -printf '%i %C@\n' 2>/dev/null | sort -u -S 32M -T . >.old &
{ cut -z -d ' ' -f 3,4 .copied-all | tr '\0' '\n'; cut -d ' ' -f 2,3 .replaced; } | sort -u -S 32M -T . >.known
wait $!
comm -23 .old .known >.missed
if [ -s .missed ]; then echo 1; else echo 0; fi
`;

/** The view of a host path consists of several mounts. */
const hostSource = (host: HostSource): string => `
view=$3/.source bind=--rbind
${hostView(host)}
source=$view
`;

export type ScriptName =
  | ('scan' | 'stage' | 'probe' | 'clone' | 'remember' | 'sync')
  | ('hasManyFiles' | 'watch' | 'cloneEarly' | 'index' | 'openFiles')
  | ('catchUp' | 'replaceListed' | 'replaceStale' | 'missed')
  | ('fromPrepared' | 'markPrepared' | 'trim' | 'inherit' | 'list' | 'listAll');

const scripts: Readonly<Record<ScriptName, string>> = {
  ...{ scan, stage, probe, clone, remember: `rm -f .prepared; ${rememberList}`, sync: 'sync -f "$source"' },
  ...{ hasManyFiles, watch, cloneEarly, index, openFiles, catchUp, replaceListed, replaceStale, missed },
  ...{ fromPrepared, markPrepared, trim, inherit, list, listAll },
};

/** The script is the first process of a PID namespace. It exits with all others when the agent's descriptor 3 closes. */
export function captureScript(name: ScriptName, { host }: { readonly host?: HostSource }): string {
  return `
set -eu
source=$1 content=$1 bind=--bind name=$2 mode=$4 recent=$5
${name === 'trim' ? '' : 'mkdir -p -m 700 "$(dirname "$3")" "$3"'}
${host ? hostSource(host) : ''}
cd "$3"
exec 4<&0
trap 'exit 1' TERM
(read -r _ <&3 || kill $$) &
(${scripts[name]}) &
wait $!
`;
}
