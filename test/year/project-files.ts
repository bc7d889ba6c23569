import { execFileSync } from 'node:child_process';
import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { stringify } from 'yaml';
import type { Facts } from './checks.ts';
import { siteHost } from './site.ts';

/** What the team changes in its files during the year. */
export interface Settings {
  readonly version: number;
  readonly bug: 'crash' | 'empty' | 'errors' | 'hang' | 'leak' | 'migration' | 'rows' | undefined;
  /** The directory of the database. */
  readonly databaseDirectory: string;
  readonly paymentKey: string;
  readonly shippingKey: string;
  readonly proxyTag: string;
  readonly workerMiB: number;
  readonly uploadsMiB: number;
}

/** The main branch of the team's Compose project, and the secrets that are not in Git. */
export class ProjectFiles {
  /** The repository from which the members pull. */
  readonly directory: string;
  readonly variablesFile: string;
  readonly passwordFile: string;
  /** The tags of the proxy that the registry has moved to a patched image. */
  readonly patchedTags: Set<string> = new Set();
  readonly #registry: string;
  #settings: Settings = {
    ...{ version: 1, bug: undefined, paymentKey: 'payment-1', shippingKey: 'shipping-1' },
    ...{ proxyTag: '1', workerMiB: 64, uploadsMiB: 4, databaseDirectory: './data' },
  };
  #previous: Settings = this.#settings;

  constructor(parent: string, registry: string) {
    this.directory = join(parent, 'orders');
    this.variablesFile = join(parent, 'prod.env');
    this.passwordFile = join(parent, 'backup.password');
    this.#registry = registry;
    cpSync(join(import.meta.dirname, 'project'), this.directory, { recursive: true });
    writeFileSync(join(this.directory, '.gitignore'), '.env\ndata\n');
    writeFileSync(this.passwordFile, 'password of the test', { mode: 0o600 });
    this.#git('init', '--quiet', '--initial-branch=main');
    this.edit({});
  }

  get settings(): Settings {
    return this.#settings;
  }

  get commit(): string {
    return this.#git('rev-parse', 'HEAD').trim();
  }

  /** What the site shows when it runs these files. */
  get facts(): Facts {
    const { version, paymentKey, shippingKey, proxyTag, workerMiB } = this.#settings;
    return {
      webVersion: version,
      workerVersion: version,
      isMigrated: true,
      paymentKey,
      shippingKey,
      proxyTag: this.patchedTags.has(proxyTag) ? 'patched' : proxyTag,
      workerMiB,
    };
  }

  /** Commits the changes. */
  edit(changes: Partial<Settings>): void {
    [this.#previous, this.#settings] = [this.#settings, { ...this.#settings, ...changes }];
    const { version, bug, paymentKey, shippingKey, proxyTag, workerMiB, uploadsMiB, databaseDirectory } =
      this.#settings;
    const production = {
      services: {
        proxy: {
          image: `${this.#registry}/nginx:${proxyTag}`,
          pull_policy: 'always',
          'x-berth-host': { host: siteHost, port: 80 },
        },
        db: { volumes: [`${databaseDirectory}:/var/lib/postgresql/data`] },
        worker: { mem_limit: `${workerMiB}m` },
      },
      volumes: { uploads: { 'x-berth-size': `${uploadsMiB}Mi` } },
    };
    writeFileSync(join(this.directory, 'compose.prod.yaml'), stringify(production));
    writeFileSync(join(this.directory, 'app/release.json'), JSON.stringify({ version, bug }));
    writeFileSync(
      this.variablesFile,
      `DB_PASSWORD=of-the-test\nPAYMENT_KEY=${paymentKey}\nSHIPPING_KEY=${shippingKey}\n`,
    );
    this.#git('add', '--all');
    this.#git('commit', '--quiet', '--allow-empty', '--message', `Version ${version}`);
  }

  revertLastEdit(): void {
    this.edit(this.#previous);
  }

  #git(...args: readonly string[]): string {
    const author = ['-c', 'user.name=test', '-c', 'user.email=test@example.com', '-c', 'commit.gpgSign=false'];
    return execFileSync('git', [...author, ...args], { cwd: this.directory, encoding: 'utf8' });
  }
}
