import { cpSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Facts } from './checks.ts';

/** What the team changes in its files during the year. */
export interface Settings {
  readonly version: number;
  readonly bug: 'crash' | 'leak' | 'migration' | undefined;
  readonly paymentKey: string;
  readonly shippingKey: string;
  readonly proxyTag: string;
  readonly workerMiB: number;
  readonly uploadsMiB: number;
}

/** The team's Compose project. */
export class ProjectFiles {
  readonly directory: string;
  #settings: Settings = {
    ...{ version: 1, bug: undefined, paymentKey: 'payment-1', shippingKey: 'shipping-1' },
    ...{ proxyTag: '1', workerMiB: 64, uploadsMiB: 4 },
  };
  #previous: Settings = this.#settings;

  constructor(directory: string) {
    this.directory = directory;
    cpSync(join(import.meta.dirname, 'project'), directory, { recursive: true });
    this.edit({});
  }

  get settings(): Settings {
    return this.#settings;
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
      proxyTag,
      workerMiB,
    };
  }

  edit(changes: Partial<Settings>): void {
    [this.#previous, this.#settings] = [this.#settings, { ...this.#settings, ...changes }];
    const { version, bug, paymentKey, shippingKey, proxyTag, workerMiB, uploadsMiB } = this.#settings;
    const files = {
      '.env': `DB_PASSWORD=of-the-test\nPROXY_TAG=${proxyTag}\nWORKER_MEMORY=${workerMiB}m\nUPLOADS_SIZE=${uploadsMiB}Mi\n`,
      'worker.env': `SHIPPING_KEY=${shippingKey}\n`,
      'payment.key': paymentKey,
      'app/release.json': JSON.stringify({ version, bug }),
    };
    for (const [name, text] of Object.entries(files)) writeFileSync(join(this.directory, name), text);
  }

  revertLastEdit(): void {
    this.edit(this.#previous);
  }
}
