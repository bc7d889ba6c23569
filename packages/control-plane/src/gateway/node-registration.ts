import {
  ApiError,
  formatTime,
  missingDirectoriesAnnotation,
  type Node,
  type NodeCondition,
  type NodeStatus,
  resources,
  type Stored,
} from '@berth/api';
import type { ObjectCache, Registry, WriteContext } from '@berth/registry';
import { WorkStatus, type World } from '@berth/world';
import type { Logger } from 'pino';
import { mergedNode, mergedNodeStatus, type NodeReport, newNode } from './node-description.ts';
import { mayRetry, retryPause } from './retry-pause.ts';

const { nodes } = resources;

export interface NodeRegistrationOptions {
  readonly registry: Registry;
  readonly cache: Pick<ObjectCache, 'of'>;
  readonly world: World;
  readonly log: Logger;
  readonly nodeName: string;
  readonly context: WriteContext;
  /** The node as its agent describes itself in the hello. */
  readonly node: Node;
  /** The conditions that this server observes. */
  observed?(): readonly NodeCondition[];
  /** Aborted when the session ends, after which another server may write this node. */
  readonly signal: AbortSignal;
}

/**
 * Keeps the Node object in sync with its agent for the duration of the session: creates it if missing, and restores
 * Ready if it is overwritten. Level-triggered: call `wake` when something may have changed.
 */
export class NodeRegistration {
  readonly #options: NodeRegistrationOptions;
  #node: Node;
  #status: NodeStatus = {};
  #isDirty = true;
  #isWorking = false;

  constructor(options: NodeRegistrationOptions) {
    this.#options = options;
    this.#node = options.node;
    this.wake();
  }

  /** Merges a later status message from the agent. */
  update(status: NodeStatus, missingDirectories?: string): void {
    const { metadata } = this.#node;
    const { [missingDirectoriesAnnotation]: _, ...others } = metadata.annotations ?? {};
    const annotations = {
      ...others,
      ...(missingDirectories && { [missingDirectoriesAnnotation]: missingDirectories }),
    };
    this.#node = { ...this.#node, metadata: { ...metadata, annotations } };
    this.#status = { ...this.#status, ...status };
    this.wake();
  }

  wake(): void {
    this.#isDirty = true;
    if (this.#isWorking || this.#options.signal.aborted) return;
    this.#isWorking = true;
    void this.#work().finally(() => {
      this.#isWorking = false;
    });
  }

  async #work(): Promise<void> {
    const { log, nodeName, signal, world } = this.#options;
    using status = new WorkStatus('nodeReports', { world, subject: nodeName });
    let attempt = 0;
    while (this.#isDirty && !signal.aborted) {
      this.#isDirty = false;
      try {
        await this.#reconcile();
        attempt = 0;
        status.succeeded();
      } catch (error) {
        log.warn({ node: nodeName, err: error }, 'the Node object could not be written');
        if (!mayRetry(error)) return;
        status.failed(error);
        this.#isDirty = true;
        await retryPause(world.timers, attempt++, signal).catch(() => undefined);
      }
    }
  }

  async #reconcile(): Promise<void> {
    const { cache, context, nodeName, registry } = this.#options;
    const current = cache.of(nodes).get(nodeName) ?? (await this.#create());
    if (current === undefined) return;
    const name = { name: nodeName };
    // The cache decides whether to write. The write itself is applied to the stored object.
    if (mergedNode(current, this.#report()) !== undefined)
      await registry.modify(nodes, name, 'object', (stored) => mergedNode(stored, this.#report()), context);
    if (this.#withStatus(current) !== undefined)
      await registry.modify(nodes, name, 'status', (stored) => this.#withStatus(stored), context);
  }

  /** Returns undefined if the object exists but is not cached yet. Its arrival in the cache calls `wake`. */
  async #create(): Promise<Stored<Node> | undefined> {
    const { context, nodeName, registry } = this.#options;
    try {
      return (await registry.create(nodes, undefined, newNode(nodeName, this.#report()), context)).object();
    } catch (error) {
      if (error instanceof ApiError && error.reason === 'AlreadyExists') return undefined;
      throw error;
    }
  }

  #withStatus(node: Stored<Node>): Stored<Node> | undefined {
    return mergedNodeStatus(node, this.#report(), formatTime(this.#options.world.clock.wallMs()));
  }

  #report(): NodeReport {
    return { node: this.#node, status: this.#status, observed: this.#options.observed?.() ?? [] };
  }
}
