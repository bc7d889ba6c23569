import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import type { Kubectl } from '../system/support/kubectl.ts';

/** Collects the shop's logs and events in `pods.log` and `events.json`. The lines of deleted pods stay. */
export class ShopLogs {
  /** Each line has its pod and its time, so equal lines are the same line. */
  readonly #lines = new Set<string>();
  readonly #kubectl: Kubectl;
  readonly #directory: string;

  constructor(kubectl: Kubectl, directory: string) {
    this.#kubectl = kubectl.with({}, '--request-timeout', '10s');
    this.#directory = directory;
  }

  /** It saves what the cluster can still give. */
  async save(): Promise<void> {
    const [logs, events] = await Promise.all([
      this.#kubectl.attempt(['logs', '--selector', 'app', '--prefix', '--timestamps', '--tail=-1', '--ignore-errors']),
      this.#kubectl.attempt(['get', 'events', '--output', 'json']),
    ]);
    for (const line of `${logs.stdout}\n${logs.stderr}`.match(/.+/g) ?? []) this.#lines.add(`${line}\n`);
    writeFileSync(join(this.#directory, 'pods.log'), [...this.#lines].join(''));
    if (events.code === 0) writeFileSync(join(this.#directory, 'events.json'), events.stdout);
  }
}
