import { mkdir, rm, writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import type { HostCommands } from '../host/host-commands.ts';
import { type TableFamily, tableRemoval } from './ruleset.ts';

/** The kernel's nftables tables: `NAME` for those of the family `ip`, and `FAMILY NAME` for the others. */
export type KernelTables = ReadonlySet<string>;

/** Applies nftables commands. They go through a file: nft cannot open the kind of pipe that Node gives its children. */
export class NftTool {
  readonly #commands: HostCommands;
  readonly #directory: string;
  #written = 0;

  constructor(commands: HostCommands, directory: string) {
    this.#commands = commands;
    this.#directory = directory;
  }

  /** Applies the commands atomically, as one transaction. */
  async apply(commands: readonly string[]): Promise<void> {
    if (commands.length === 0) return;
    this.#written += 1;
    const file = join(this.#directory, `rules-${process.pid}-${this.#written}.nft`);
    await mkdir(this.#directory, { recursive: true });
    await writeFile(file, `${commands.join('\n')}\n`, { mode: 0o600 });
    try {
      await this.#commands.run('nft', ['-f', file]);
    } finally {
      await rm(file, { force: true });
    }
  }

  async tables(): Promise<KernelTables> {
    const listing = await this.#commands.run('nft', ['list', 'tables']);
    return new Set(listing.split('\n').map((line) => line.replace(/^table (?:ip )?/, '')));
  }

  hasChain(table: string, chain: string, family: TableFamily | 'ip6' = 'ip'): Promise<boolean> {
    return this.#commands.run('nft', ['list', 'chain', family, table, chain]).then(
      () => true,
      () => false,
    );
  }

  async deleteTable(name: string, family: TableFamily | 'ip6' = 'ip'): Promise<void> {
    await this.apply(tableRemoval(name, family));
  }
}
