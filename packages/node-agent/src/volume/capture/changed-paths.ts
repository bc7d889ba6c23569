// Paths are relative to the volume, and have one character for each byte, because names need not be UTF-8.

/** With more changed paths than this, the list is given up, and all files are compared instead. */
const changedPathsMax = 100_000;
/** inotifywait truncates an event at 4,096 bytes. */
const eventLengthMax = 4_000;

export interface Changes {
  /** To be replaced, with everything below them. None is below another, and some may not exist. */
  readonly entries: readonly string[];
  /** Directories that have stayed in place, but may have new attributes. The volume itself is the empty path. */
  readonly directories: readonly string[];
}

const parentOf = (path: string): string => path.slice(0, Math.max(0, path.lastIndexOf('/')));

const isWithin = (paths: ReadonlySet<string>, path: string): boolean =>
  path !== '' && (paths.has(path) || isWithin(paths, parentOf(path)));

/**
 * Collects the events of inotifywait. A directory that is created, moved or removed counts as changed with all its
 * content. So it needs no watch, and the outdated paths in the events of a moved directory do no harm.
 */
export class ChangedPaths {
  /** Their further changes may cause no event. */
  readonly #entries = new Set<string>();
  readonly #files = new Set<string>();
  readonly #directories = new Set<string>();
  #isComplete = true;

  /** An event has the form `MOVED_TO,ISDIR ./path`. Any other, such as an overflow, makes the list incomplete. */
  addEvent(event: string): void {
    const [, names = '', path] = /^(\S+) \.\/(.*?)\/?$/s.exec(event) ?? [];
    if (path === undefined || event.length > eventLengthMax || names.includes('UNMOUNT')) this.giveUp();
    else if (names === 'ATTRIB,ISDIR' || names === 'MODIFY,ISDIR') this.#add(this.#directories, path);
    else if (/ISDIR|_SELF/.test(names)) this.addEntry(path);
    else this.addFile(path);
  }

  addEntry(path: string): void {
    if (path === '') this.giveUp();
    else this.#add(this.#entries, path);
  }

  addFile(path: string): void {
    this.#add(this.#files, path);
    this.#add(this.#directories, parentOf(path));
  }

  /** Forgets and returns the files whose next change causes an event. The caller copies them, or adds them again. */
  takeFiles(): readonly string[] {
    const files = [...this.#files].filter((path) => !isWithin(this.#entries, path));
    this.#files.clear();
    return files;
  }

  giveUp(): void {
    this.#isComplete = false;
    for (const paths of [this.#entries, this.#files, this.#directories]) paths.clear();
  }

  /** Undefined if a change may be missing. */
  changes(): Changes | undefined {
    if (!this.#isComplete) return undefined;
    const replaced = this.#entries.union(this.#files);
    const entries = [...replaced].filter((path) => !isWithin(replaced, parentOf(path)));
    const directories = new Set([...this.#directories, ...entries.map(parentOf)]);
    return { entries, directories: [...directories].filter((path) => !isWithin(replaced, path)) };
  }

  #add(paths: Set<string>, path: string): void {
    if (!this.#isComplete) return;
    // The copy keeps the path from holding on to the whole chunk of output.
    if (!paths.has(path)) paths.add(Buffer.from(path, 'latin1').toString('latin1'));
    if (this.#entries.size + this.#files.size + this.#directories.size > changedPathsMax) this.giveUp();
  }
}
