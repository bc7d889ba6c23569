import { messageOf } from '../engine/engine-error.ts';
import type { IdentityFiles, KnownServer, ServerList } from '../identity/node-identity.ts';
import type { Log } from '../logging/log.ts';

/** The number of former servers to remember. The oldest are forgotten first. */
const formerMax = 16;

/** The current and former servers known to this node. Every update is saved to disk, so that it survives a restart. */
export class KnownServers implements AsyncDisposable {
  readonly #files: Pick<IdentityFiles, 'saveServers'>;
  readonly #log: Log;
  #list: ServerList;
  #saved: ServerList;
  #saving: Promise<void> = Promise.resolve();

  private constructor(list: ServerList, files: Pick<IdentityFiles, 'saveServers'>, log: Log) {
    this.#list = list;
    this.#saved = list;
    this.#files = files;
    this.#log = log;
  }

  /** `joined` is the list from the join response, which is all that is known before the first session. */
  static async open(
    files: Pick<IdentityFiles, 'saveServers' | 'loadServers'>,
    joined: readonly KnownServer[],
    log: Log,
  ): Promise<KnownServers> {
    const kept = await files.loadServers();
    const list = kept === undefined ? { current: joined, former: [] } : listAfter(kept, joined, kept.current);
    return new KnownServers(list, files, log);
  }

  get list(): ServerList {
    return this.#list;
  }

  /** Records the server list that a server sent. An empty list is ignored. */
  learn(servers: readonly KnownServer[]): void {
    if (servers.length === 0) return;
    this.#update(listAfter(this.#list, this.#list.current, servers));
  }

  /** Replaces the addresses that are used instead of advertised ones. */
  translate(translations: NonNullable<ServerList['translations']>): void {
    const { current, former } = this.#list;
    this.#update({ current, former, ...(Object.keys(translations).length > 0 && { translations }) });
  }

  #update(next: ServerList): void {
    if (JSON.stringify(next) === JSON.stringify(this.#list)) return;
    this.#list = next;
    this.#saving = this.#saving.then(() => this.#save());
  }

  /** Resolves when all that was learned is on disk. */
  async [Symbol.asyncDispose](): Promise<void> {
    await this.#saving;
  }

  async #save(): Promise<void> {
    const list = this.#list;
    if (list === this.#saved) return;
    try {
      await this.#files.saveServers(list);
      this.#saved = list;
    } catch (error) {
      this.#log.warn({ error: messageOf(error) }, 'cannot save the server list');
    }
  }
}

/** `current` replaces the current list. Servers that are missing from it become former servers. */
function listAfter(before: ServerList, also: readonly KnownServer[], current: readonly KnownServer[]): ServerList {
  const known = new Set(current.map(({ gatewayAddress }) => gatewayAddress));
  const former: KnownServer[] = [];
  for (const server of [...also, ...before.former]) {
    if (known.has(server.gatewayAddress)) continue;
    known.add(server.gatewayAddress);
    former.push(server);
  }
  return { ...before, current, former: former.slice(0, formerMax) };
}
