import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HostCommands } from '../host/host-commands.ts';
import { markedTransaction } from './foreign-changes.ts';
import { type TableFamily, tableRemoval } from './ruleset.ts';

/**
 * The kernel's nftables tables: `NAME` for those of the family `ip`, and `FAMILY NAME` for the others. A table that
 * another program has changed counts as missing, so that its owner replaces it.
 */
export type KernelTables = ReadonlySet<string>;

/** Applies nftables commands. They go through a file: nft cannot open the kind of pipe that Node gives its children. */
export class NftTool {
  readonly #commands: HostCommands;
  readonly #directory: string;
  /** `FAMILY NAME` of the tables that another program has changed since they were last replaced. */
  readonly #altered = new Set<string>();
  #written = 0;

  constructor(commands: HostCommands, directory: string) {
    this.#commands = commands;
    this.#directory = directory;
  }

  /** Applies the commands atomically, as one transaction. */
  async apply(commands: readonly string[]): Promise<void> {
    if (commands.length === 0) return;
    for (const table of this.#altered) if (commands.includes(`delete table ${table}`)) this.#altered.delete(table);
    this.#written += 1;
    const file = join(this.#directory, `rules-${process.pid}-${this.#written}.nft`);
    await mkdir(this.#directory, { recursive: true });
    await writeFile(file, `${markedTransaction(commands).join('\n')}\n`, { mode: 0o600 });
    try {
      await this.#commands.run('nft', ['-f', file]);
    } finally {
      await rm(file, { force: true });
    }
  }

  /** Returns false if the table was already known to be altered. */
  noteAltered(family: string, table: string): boolean {
    const { size } = this.#altered;
    return this.#altered.add(`${family} ${table}`).size > size;
  }

  async tables(): Promise<KernelTables> {
    const listing = await this.#commands.run('nft', ['list', 'tables']);
    const intact = listing.split('\n').filter((line) => !this.#altered.has(line.slice('table '.length)));
    return new Set(intact.map((line) => line.replace(/^table (?:ip )?/, '')));
  }

  /** False for any chain of an altered table. */
  hasChain(table: string, chain: string, family: TableFamily | 'ip6' = 'ip'): Promise<boolean> {
    if (this.#altered.has(`${family} ${table}`)) return Promise.resolve(false);
    return this.#commands.run('nft', ['list', 'chain', family, table, chain]).then(
      () => true,
      () => false,
    );
  }

  async deleteTable(name: string, family: TableFamily | 'ip6' = 'ip'): Promise<void> {
    await this.apply(tableRemoval(name, family));
  }
}
