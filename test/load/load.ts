import { join } from 'node:path';
import { writeFileAtomicallySync } from '@berth/world';
import { lines } from '../support/stream-lines.ts';
import { RunningCommand } from '../system/support/command.ts';
import type { Acknowledgement, RequestRecord } from './requests.ts';

export interface LoadSettings {
  readonly host: string;
  /** Without a certificate, the users speak HTTP. */
  readonly certificate?: string;
  readonly sites: readonly { readonly name: string; readonly address: string }[];
  /** Whether the sites are name servers for the host. Otherwise the users connect to their addresses directly. */
  readonly usesDns: boolean;
  readonly users: number;
  readonly pauseSeconds: readonly [least: number, most: number];
  /** The part of the requests that start an order. */
  readonly orderProbability: number;
}

/** A line of locustfile.py. Its times count from 1970. */
type Line =
  | { readonly users: number }
  | { readonly key: string }
  | (Omit<RequestRecord, 'site'> & { readonly address: string | null; readonly order?: readonly [string, number] });

/** Locust with the users of locustfile.py, and what they have seen so far. */
export class Load implements AsyncDisposable {
  /** In the order of their ends. */
  readonly requests: RequestRecord[] = [];
  /** The keys of all orders that users have started. */
  readonly sent: Set<string> = new Set();
  readonly acknowledged: Acknowledgement[] = [];
  readonly startedAtMs: number = Date.now();
  users = 0;
  readonly #usersFile: string;
  readonly #locust: RunningCommand;

  constructor({ sites, users, ...behavior }: LoadSettings, directory: string) {
    this.#usersFile = join(directory, 'users');
    this.setUsers(users);
    const settings = {
      ...{ ...behavior, addresses: sites.map(({ address }) => address) },
      ...{ usersFile: this.#usersFile, parent: process.pid },
    };
    const locust = [
      ...['--locustfile', join(import.meta.dirname, 'locustfile.py'), '--headless', '--only-summary'],
      ...['--stop-timeout', '30', '--logfile', join(directory, 'locust.log')],
    ];
    const env = { LOAD_SETTINGS: JSON.stringify(settings), PYTHONDONTWRITEBYTECODE: '1' };
    this.#locust = new RunningCommand('locust', locust, { env });
    this.#locust.onOutput(lines((line) => line.startsWith('{') && this.#take(JSON.parse(line) as Line, sites)));
  }

  /** The clock of the record. */
  nowMs(): number {
    return Date.now() - this.startedAtMs;
  }

  setUsers(count: number): void {
    writeFileAtomicallySync(this.#usersFile, String(count), { mode: 0o644 });
  }

  /** The requests that have ended in the last `spanMs`. */
  recent(spanMs: number): readonly RequestRecord[] {
    const sinceMs = this.nowMs() - spanMs;
    return this.requests.slice(this.requests.findLastIndex(({ endMs }) => endMs < sinceMs) + 1);
  }

  /** Rejects when Locust exits, which it must not do before `stop`. */
  async crash(): Promise<never> {
    throw new Error(`Locust exited with code ${await this.#locust.ended()}\n${this.#locust.stderr}`);
  }

  /** Lets the users finish their requests. It throws if one of them had an exception, which no record shows. */
  async stop(): Promise<void> {
    this.setUsers(0);
    if ((await this.#locust.ended()) !== 0) await this.crash();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.#locust[Symbol.asyncDispose]();
  }

  #take(line: Line, sites: LoadSettings['sites']): void {
    if ('users' in line) {
      this.users = line.users;
      return;
    }
    if ('key' in line) {
      this.sent.add(line.key);
      return;
    }
    const { address, order, startMs, endMs, ...rest } = line;
    const site = sites.find((each) => each.address === address)?.name;
    const period = { startMs: startMs - this.startedAtMs, endMs: endMs - this.startedAtMs };
    this.requests.push({ ...rest, site, ...period });
    if (order !== undefined) this.acknowledged.push({ key: order[0], id: order[1], ...period });
  }
}
