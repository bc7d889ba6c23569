// The files of one volume before and after a release, in an SQLite file, and what the release has lost of them.
import { DatabaseSync } from 'node:sqlite';
import { hasShrunk } from '../rows/value-changes.ts';
import type { ComparedFiles, FileChanges, FileLoss } from './file-commands.ts';
import { pathOfText, textOfPath, type VolumeTree } from './volume-tree.ts';

interface FileRow {
  readonly path: string;
  readonly size: number;
  readonly mtime: number;
  readonly digest: string | null;
}

type Trees = Readonly<Record<'before' | 'after', VolumeTree>>;

/** Losses in more directories than this are reported for the whole volume. */
const directoriesMax = 8;
const examplesMax = 3;
const journalSuffix = /-(?:wal|shm|journal)$/;

/** An SQLite file consists of whole pages. */
export const mayBeSqlite = (size: number): boolean => size % 512 === 0;

export class FileStore implements Disposable {
  readonly #store: DatabaseSync;

  constructor(path: string) {
    this.#store = new DatabaseSync(path);
    this.#store.exec('pragma journal_mode = off; pragma synchronous = off; pragma temp_store = file; begin');
  }

  [Symbol.dispose](): void {
    this.#store.exec('commit');
    this.#store.close();
  }

  /**
   * Both trees began with the same files. So one whose inode has not changed since `markedMs` is not read: no program
   * can set that time. A file that has only grown, or has moved with its content, is no loss.
   */
  compare(trees: Trees, { markedMs, skipped }: ComparedFiles): FileChanges {
    const paths = new Set(skipped.map(pathOfText));
    const [before, after] = [this.#list('before', trees.before, paths), this.#list('after', trees.after, paths)];
    this.#store.exec(`create table same as select b.path from before b join after a using (path)
        where a.size = b.size and a.mtime = b.mtime and a.ctime < ${markedMs};
      create table lost (path primary key, size, mtime, digest, change, excused, scripted);
      create table added (path primary key, size, digest)`);
    const databases = new Set([...before, ...after]);
    const changed = new Set<string>();
    const isOfDatabase = (path: string, owners: ReadonlySet<string>): boolean => {
      const owner = path.replace(journalSuffix, '');
      if (owners.has(owner)) changed.add(owner);
      return owners.has(owner);
    };
    const [earlier, add] = [new Set(before), this.#store.prepare('insert into added values (?, ?, null)')];
    for (const { path, size } of this.#rows('select * from after where path not in same'))
      if (!isOfDatabase(path, databases)) add.run(path, size);
    for (const file of this.#rows('select * from before where path not in same'))
      if (!isOfDatabase(file.path, earlier)) this.#judge(file, trees);
    this.#dropMoved(trees);
    const texts = (all: Iterable<string>): readonly string[] => Array.from(all, textOfPath);
    const sqlite = { before: texts(before), after: texts(after), changed: texts(changed) };
    return { files: this.#total(), losses: this.losses(), sqlite };
  }

  /** `after` has the files as the one-off services alone have left them. */
  attribute({ after, before }: Trees): void {
    const note = this.#store.prepare('update lost set scripted = 1 where path = ?');
    for (const { path, size } of this.#rows('select * from lost')) {
      const later = after.digest(path, size);
      if (later === undefined || later !== before.digest(path, size)) note.run(path);
    }
  }

  /**
   * A deletion excuses any loss of the file. Rewriting it excuses its replacement, unless only the release has left
   * little of it. Appending to it excuses nothing.
   */
  excuse(control: VolumeTree, excusesScripts: boolean): void {
    const excuse = this.#store.prepare('update lost set excused = 1, scripted = 0 where path = ?');
    const open = this.#rows<FileRow & { readonly laterSize: number | null }>(
      `select lost.*, after.size as laterSize from lost left join after using (path)
        where not excused and (not scripted or ${excusesScripts})`,
    );
    for (const { digest, laterSize, mtime, path, size } of open) {
      const now = control.facts(path);
      if (now !== undefined) {
        if (laterSize === null || hasShrunk(Math.min(size, now.size), laterSize)) continue;
        if (now.mtimeMs === mtime || (now.size > size && control.digest(path, size) === digest)) continue;
      }
      excuse.run(path);
    }
  }

  losses(): readonly FileLoss[] {
    const top = "substr(path, 1, max(0, instr(path, '/') - 1))";
    const count = Number(this.#store.prepare(`select count(distinct ${top}) as n from lost`).get()?.['n']);
    const group = count > directoriesMax ? "''" : top;
    const examples = this.#store.prepare(
      `select path from lost where ${group} = ? and change = ? and not excused order by path limit ${examplesMax}`,
    );
    const groups = this.#rows<Pick<FileLoss, 'change' | 'count' | 'excused' | 'scripted'> & { readonly top: string }>(
      `select ${group} as top, change, sum(not excused) as count, sum(excused) as excused, sum(scripted) as scripted
        from lost group by top, change`,
    );
    const total = this.#total();
    return [...groups].map(({ top: directory, ...loss }) => ({
      ...{ ...loss, total, ...(directory !== '' && { table: textOfPath(directory) }) },
      examples: examples.all(directory, loss.change).map((row) => textOfPath(String(row['path']))),
    }));
  }

  /** Returns the SQLite files. */
  #list(side: keyof Trees, tree: VolumeTree, skipped: ReadonlySet<string>): readonly string[] {
    this.#store.exec(`create table ${side} (path primary key, size, mtime, ctime) without rowid`);
    const insert = this.#store.prepare(`insert or replace into ${side} values (?, ?, ?, ?)`);
    const sqlite: string[] = [];
    tree.walk(
      (path, { ctimeMs, mtimeMs, size }) => {
        insert.run(path, size, mtimeMs, ctimeMs);
        if (mayBeSqlite(size) && tree.isSqlite(path)) sqlite.push(path);
      },
      (path) => skipped.has(path),
    );
    return sqlite;
  }

  #judge({ mtime, path, size }: FileRow, { after, before }: Trees): void {
    const exists = this.#store.prepare('select 1 from after where path = ?').get(path) !== undefined;
    const digest = exists ? (before.digest(path, size) ?? '') : null;
    if (exists && after.digest(path, size) === digest)
      this.#store.prepare('delete from added where path = ?').run(path);
    else
      this.#store
        .prepare('insert into lost values (?, ?, ?, ?, ?, 0, 0)')
        .run(path, size, mtime, digest, exists ? 'overwritten' : 'deleted');
  }

  /** Each new file explains one lost file with its content. Only files whose size occurs on both sides are read. */
  #dropMoved({ after, before }: Trees): void {
    for (const [table, other, tree] of [
      ['added', 'lost', after],
      ['lost', 'added', before],
    ] as const) {
      const update = this.#store.prepare(`update ${table} set digest = ? where path = ?`);
      const unread = `select * from ${table} where digest is null and size in (select size from ${other})`;
      for (const { path, size } of this.#rows(unread)) update.run(tree.digest(path, size) ?? null, path);
    }
    this.#store.exec(`delete from lost where path in (
      select l.path from (select path, digest, row_number() over (partition by digest) as n from lost) l
      join (select digest, count(*) as n from added group by digest) a using (digest) where l.n <= a.n)`);
  }

  #total(): number {
    return Number(this.#store.prepare('select count(*) as n from before').get()?.['n']);
  }

  #rows<Row = FileRow>(query: string): Iterable<Row> {
    return this.#store.prepare(query).iterate() as Iterable<Row>;
  }
}
