import { appendFileSync, closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import type { LoggedNamespace, NodeAnswer, NodeQuestion, RequestRecord } from '@berth/api/requests';
import type { DiskSpace } from '../../../packages/node-agent/src/node/host-facts.ts';
import { answerQuestion } from '../../../packages/node-agent/src/request-log/request-answers.ts';
import type { OwnerTable } from '../../../packages/node-agent/src/request-log/request-owners.ts';
import { type RecorderState, RequestRecorder } from '../../../packages/node-agent/src/request-log/request-recorder.ts';

/** The UID of the namespace is `NAME-uid`. */
export function loggedNamespace(name: string, more: Partial<LoggedNamespace> = {}): LoggedNamespace {
  return { kind: 'loggedNamespace', name, uid: `${name}-uid`, stacks: {}, releases: [], ...more };
}

export function question(more: Partial<NodeQuestion> = {}): NodeQuestion {
  return { view: 'records', namespaceUid: 'shop-uid', filter: {}, sinceMs: 0, untilMs: 4e12, limit: 5000, ...more };
}

const defaults = {
  /** `NAMESPACE/KIND/NAME/SERVICE`, or `-` for an unknown host. */
  target: 'shop/Ingress/web/web',
  client: '198.51.100.7',
  method: 'GET',
  host: 'shop.test',
  path: '/',
  status: 200,
  durationMs: 10,
  transferMs: 0,
  pod: 'web-1',
  /** Makes it an answer of the proxy. */
  reason: '',
  isPersonal: false,
};

export type SentRequest = Partial<typeof defaults> & { readonly timeMs?: number };

/** The recorder of an agent in this thread, on real files. `send` writes the lines that HAProxy would. */
export class RecordingNode implements Disposable {
  readonly #directory = mkdtempSync(join(tmpdir(), 'berth-requests-'));
  readonly path: string = join(this.#directory, 'requests');
  nowMs: number = Date.parse('2026-03-04T12:00:00Z');
  disk: DiskSpace = { totalBytes: 1e12, freeBytes: 1e12 };
  /** The number of HAProxy's next line. */
  lineNumber = 0;
  readonly #bytesMax: number;
  #spool = { id: '0', descriptor: openSync(join(this.#directory, 'spool'), 'a+') };
  #recorder: RequestRecorder | undefined;
  #table: OwnerTable | undefined;

  constructor(namespaces: readonly LoggedNamespace[] = [loggedNamespace('shop')], bytesMax: number = 2 ** 30) {
    this.#bytesMax = bytesMax;
    this.assign({ namespaces });
  }

  [Symbol.dispose](): void {
    closeSync(this.#spool.descriptor);
    rmSync(this.#directory, { recursive: true });
  }

  /** The next `record` gets this table. */
  assign(table: Partial<OwnerTable>): void {
    const settings = { kind: 'requestLog', isOff: false, shortensClients: false } as const;
    this.#table = { settings, namespaces: [], revisions: {}, ...table };
  }

  send(...requests: readonly SentRequest[]): void {
    const lines = requests.map((request) => {
      const {
        target,
        reason,
        status,
        durationMs,
        transferMs,
        timeMs = this.nowMs,
        ...rest
      } = { ...defaults, ...request };
      const isKnown = target !== '-';
      const outcome = isKnown && reason === '' ? [`${rest.pod}_10.0.0.1_80`, 1, '-'] : ['<NOSRV>', -1, reason || '-'];
      const place = [
        `${process.pid}/http-80`,
        this.lineNumber++,
        timeMs,
        target,
        '-',
        isKnown ? 'route0' : 'unmatched',
      ];
      const response = [isKnown ? status : 404, 1000, durationMs, transferMs, '--', ...outcome, '-'];
      return `${[1, ...place, ...response, rest.isPersonal ? 1 : '-', rest.client, rest.method, rest.host, rest.path].join('\t')}\n`;
    });
    this.write(lines.join(''));
  }

  write(text: string): void {
    appendFileSync(this.#spool.descriptor, text);
  }

  /** As after a kill of the agent. */
  restart(): void {
    this.#recorder = undefined;
  }

  /** Also ends the proxy with its spool. */
  reboot(): void {
    this.restart();
    closeSync(this.#spool.descriptor);
    this.#spool = { id: `${this.#spool.id}0`, descriptor: openSync(join(this.#directory, 'spool'), 'w+') };
    this.lineNumber = 0;
  }

  record(): RecorderState {
    const [table, clock] = [this.#table, { wallMs: () => this.nowMs }];
    this.#table = undefined;
    this.#recorder ??= new RequestRecorder({ path: this.path, bytesMax: this.#bytesMax, clock });
    return this.#recorder.record({ spool: this.#spool, table, disk: this.disk });
  }

  async ask(more?: Partial<NodeQuestion>): Promise<NodeAnswer> {
    this.record();
    return await answerQuestion(this.#recorder as RequestRecorder, question(more), async () => undefined);
  }

  async records(more?: Partial<NodeQuestion>): Promise<readonly RequestRecord[]> {
    return (await this.ask(more)).records ?? [];
  }
}
