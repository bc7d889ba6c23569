import { deepEqual, type ImageInspection, type ImageNode, type Secret, sharedLayers } from '@berth/api';
import { ApiFailure } from '@berth/api/basics';
import { accountPullSecrets, type DeployingProgram, registryAuth } from '@berth/stack';
import type { BaseImages } from '../image/base-images.ts';
import { NamespaceImages } from '../image/node-images.ts';
import type { StackContext } from './stack-context.ts';

interface PullOptions {
  /** Without `logins`, the user's own login is not sent. */
  readonly program: Pick<DeployingProgram, 'logins'>;
  readonly timeoutMs: number | undefined;
  /** Cancels the pulls. */
  readonly signal: AbortSignal;
}

/** Has the nodes pull the base images of a deploy's builds, each at most once. */
export class BasePulls {
  readonly #context: StackContext;
  readonly #options: PullOptions;
  readonly #images: NamespaceImages;
  readonly #pulls = new Map<string, Promise<readonly string[]>>();

  constructor(context: StackContext, options: PullOptions) {
    this.#context = context;
    this.#options = options;
    this.#images = new NamespaceImages(context.client, context.namespace);
  }

  /** Resolves with the layers that the namespace may leave out on that node. */
  pull(node: string, name: string): Promise<readonly string[]> {
    return this.#pulls.getOrInsertComputed(`${node} ${name}`, () => this.#pull(node, name));
  }

  /**
   * Starts the pull before a build, if the node certainly lacks the layers. A registry may count each request, so an
   * everyday deploy asks none. The transfer reports a failure.
   */
  async pullAhead({ architecture, name: node }: ImageNode, bases: BaseImages, name: string): Promise<void> {
    const [base, present] = await Promise.all([bases.named(name, architecture), this.#images.list(node)]);
    const { layers = [] } = base ?? {};
    const mayHaveIt = present.some((image) => sharedLayers(layers, image.layers) === layers.length);
    if (base !== undefined && !mayHaveIt) await this.pull(node, base.name);
  }

  /** The user's login leaves this machine only if the pull fails with those that the namespace has. */
  async #pull(node: string, name: string): Promise<readonly string[]> {
    const context = this.#context;
    const [stored, account] = await Promise.all([registryAuth(context, {}, [name]), accountPullSecrets(context)]);
    try {
      return await this.#ask(node, name, [...(stored ? [stored.secret] : []), ...account]);
    } catch (error) {
      if (!(error instanceof ApiFailure)) throw error;
      const own = await registryAuth(context, this.#options.program, [name]);
      if (own === undefined || deepEqual(own.secret.data, stored?.secret.data)) throw error;
      return await this.#ask(node, name, [own.secret]);
    }
  }

  async #ask(node: string, name: string, secrets: readonly Secret[]): Promise<readonly string[]> {
    const { signal, timeoutMs } = this.#options;
    const late = new AbortController();
    using _limit =
      timeoutMs === undefined ? undefined : this.#context.world.timers.after(timeoutMs, () => late.abort());
    const inspection: ImageInspection = { name, pull: 'base', pullSecrets: secrets.map(({ data = {} }) => data) };
    const image = await this.#images
      .inspect(node, inspection, AbortSignal.any([signal, late.signal]))
      .catch((cause) => {
        throw late.signal.aborted ? new Error('the pull took longer than --timeout', { cause }) : cause;
      });
    return image?.layers ?? [];
  }
}
