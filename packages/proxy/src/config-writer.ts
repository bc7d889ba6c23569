export interface ConfigLine {
  readonly text: string;
  /** The key of the entry that is left out if HAProxy rejects this line. */
  readonly owner?: string | undefined;
  /** Runtime commands can add and remove this line's server. */
  readonly isEndpoint?: true;
}

export interface ConfigFile {
  readonly content: string;
  readonly owner?: string | undefined;
}

/** Collects the lines of a configuration and the files that they name. */
export class ConfigWriter {
  readonly lines: ConfigLine[] = [];
  readonly files: Map<string, ConfigFile> = new Map();
  readonly #lists = new Map<string, string>();
  readonly #counts = new Map<string, number>();

  /** A new identifier. Identifiers never contain text of users. */
  name(prefix: string): string {
    const count = this.#counts.get(prefix) ?? 0;
    this.#counts.set(prefix, count + 1);
    return `${prefix}${count}`;
  }

  section(heading: string, lines: readonly string[], owner?: string): void {
    this.lines.push({ text: heading, owner });
    this.add(lines, owner);
  }

  add(lines: readonly string[], owner?: string): void {
    for (const line of lines) this.lines.push({ text: `  ${line}`, owner });
  }

  endpoint(line: string): void {
    this.lines.push({ text: `  ${line}`, isEndpoint: true });
  }

  /** Removes the rules that set a variable, unless another line or a script names it. */
  removeIfUnread(variable: string): void {
    const sets = (text: string) => text.startsWith(`  http-request set-var(${variable}) `);
    const scripts = [...this.files].flatMap(([name, { content }]) => (name.endsWith('.lua') ? [content] : []));
    const texts = [...scripts, ...this.lines.map(({ text }) => text)];
    if (texts.some((text) => text.includes(variable) && !sets(text))) return;
    let count = 0;
    for (const line of this.lines) if (!sets(line.text)) this.lines[count++] = line;
    this.lines.length = count;
  }

  /** Returns the file's name, which is relative to the configuration. */
  file(extension: string, content: string, owner?: string): string {
    const name = `${this.name('file')}.${extension}`;
    this.files.set(name, { content, owner });
    return name;
  }

  /** A file with these lines. Equal lists share one file, which HAProxy loads once. */
  list(lines: readonly string[]): string {
    const content = lines.map((line) => `${line}\n`).join('');
    const name = this.#lists.get(content) ?? this.file('list', content);
    this.#lists.set(content, name);
    return name;
  }

  /** Keys and values must have no white space. */
  map(pairs: Iterable<readonly [string, string]>): string {
    return this.file('map', [...pairs].map(([key, value]) => `${key} ${value}\n`).join(''));
  }
}
