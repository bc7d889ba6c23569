import { shell } from './volume-machine.ts';

const fill = String.raw`cd "$0"
mkdir -p db/a db/b db/gone .records .snapshot-1 .restore-db .captures/copy-0
head -c 3M /dev/urandom >db/large; truncate -s 64M db/sparse; echo end >>db/sparse
echo one >db/a/version; echo two >db/b/version; touch -d @1000000000 db/a/version db/b/version
echo linked >db/link-1; ln db/link-1 db/link-2; echo apart >db/apart-1; ln db/apart-1 db/apart-2
echo same >db/same-time; echo file >db/kind; echo x >"db/$(printf 'new\nline \377*')"
ln -s /etc/passwd db/symlink; mkfifo db/pipe; mknod db/device c 1 3
echo record >.records/db; echo saved >.snapshot-1/file; echo staged >.restore-db/file; echo temporary >.captures/copy-0/file
chown -R 999:998 db; chmod 4750 db/large; chmod 700 db
setfattr -n user.note -v first db/large; setfacl -m u:1000:r db/same-time; setfacl -d -m u:1000:r db/a`;

/** Some of these changes keep the size and the modification time. */
const change = `cd "$0/db"
echo $$ | dd of=large bs=1 seek=2000000 conv=notrunc status=none; echo $$ >>sparse; setfattr -n user.note -v $$ large
mv a swapped; mv b a; mv swapped b
touch -r same-time time; printf %.4s $$$$$$ | dd of=same-time conv=notrunc status=none; touch -r time same-time; rm time
cp -p apart-1 copy; mv copy apart-2; echo $$ >>link-1
if [ -d kind ]; then rm -r kind; echo file >kind; else rm kind; mkdir kind; echo $$ >kind/inner; fi
rm -rf gone; echo $$ >../.records/db`;

/** Fills the directory with every kind of file and attribute. The result changes them in ways that are easy to miss. */
export function fillVolumes(path: string): () => void {
  shell(fill, path);
  return () => void shell(change, path);
}

/** Everything that a conversion must keep. */
export function treeListing(path: string): string {
  return shell(
    String.raw`cd "$0"
all() { find . -mindepth 1 \( -name .captures -o -name lost+found \) -prune -o "$@"; }
all -type d -printf '%P %m %U:%G %T@\n' -o -printf '%P %y %m %U:%G %n %s %T@ %l\n' | sort
all -type f -exec cksum {} + | sort
all -print0 | sort -z | xargs -0 getfattr -h -d -m '^(user|system\.posix_acl)' -e hex`,
    path,
  );
}
