import { join } from 'node:path';
import type { NodeAnswer, NodeQuestion, RequestRecord } from '@berth/api/requests';
import { FakeWorld, temporaryDirectory } from '@berth/testing';
import { realWorld } from '@berth/world';
import { HostCommands } from '../../../packages/node-agent/src/host/host-commands.ts';
import { silentLog } from '../../../packages/node-agent/src/logging/log.ts';
import { RequestLog } from '../../../packages/node-agent/src/request-log/request-log.ts';
import { type Entries, ProxyLab } from './proxy-lab.ts';
import { loggedNamespace, question } from './recording-node.ts';

const logOn: Entries = { '+requests': { kind: 'requestLog', isOff: false, shortensClients: false } };

/** A `ProxyLab` whose agent records the requests. */
export class LoggingLab implements AsyncDisposable {
  readonly proxy: ProxyLab;
  readonly path: string;
  readonly #stack = new AsyncDisposableStack();
  #world = realWorld;
  #log: RequestLog | undefined;

  /** Without `polls`, the agent reads the lines only when it is asked. */
  static async open({ polls = true }: { readonly polls?: boolean } = {}): Promise<LoggingLab> {
    const lab = new LoggingLab(await temporaryDirectory('requests'), await ProxyLab.open());
    if (!polls) lab.#world = { ...realWorld, timers: new FakeWorld().timers };
    await lab.restartAgent();
    return lab;
  }

  private constructor(directory: AsyncDisposable & { path: string }, proxy: ProxyLab) {
    this.path = join(this.#stack.use(directory).path, 'requests');
    this.#stack.defer(async () => await this.#log?.[Symbol.asyncDispose]());
    this.proxy = this.#stack.use(proxy);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.#stack.disposeAsync();
  }

  /** The agent saves nothing when it stops, so this is as good as a kill. The new one waits for `serve`. */
  async restartAgent(): Promise<void> {
    await this.#log?.[Symbol.asyncDispose]();
    const commands = new HostCommands(undefined);
    this.#log = new RequestLog({ path: this.path, commands, world: this.#world, log: silentLog });
    await this.proxy.restartAgent({ requestLog: this.#log });
  }

  /** The log is on, and the namespace `shop` is known, unless the entries say otherwise. */
  serve(entries: Entries): Promise<void> {
    return this.proxy.serve({ ...logOn, '+requests/shop': loggedNamespace('shop'), ...entries });
  }

  async ask(more?: Partial<NodeQuestion>): Promise<NodeAnswer> {
    return (await this.#log?.answer(question(more), new AbortController().signal)) ?? {};
  }

  async records(more?: Partial<NodeQuestion>): Promise<readonly RequestRecord[]> {
    return (await this.ask(more)).records ?? [];
  }
}
