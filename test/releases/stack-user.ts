import { mkdtempDisposableSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { resources } from '@berth/api';
import { stackReleases } from '@berth/stack';
import { onTestFinished } from 'vitest';
import { type DeployOptions, deploy } from '../../packages/cli/src/stack/deploy.ts';
import type { StackContext } from '../../packages/cli/src/stack/stack-context.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import { type RollbackOptions, rollBackStack } from '../../packages/cli/src/stack/stack-rollback.ts';
import type { Terminal } from '../../packages/cli/src/terminal/terminal.ts';
import { slowPolling } from './deploying-tool.ts';
import { isReady } from './observations.ts';
import { namespace, ReleaseCluster } from './release-cluster.ts';

const waiting = { dryRun: false, wait: true, timeoutSeconds: 90 };

/** Runs the stack commands on a modelled cluster of its own, until the test ends. */
export class StackUser implements Disposable {
  readonly cluster: ReleaseCluster;
  readonly context: StackContext;
  /** Of the last command. */
  output = '';
  /** Replaces the waits of the commands. */
  sleep: ((ms: number) => Promise<void>) | undefined;
  /** The images of the pods that got a node since the last command began, by UID. */
  readonly #started = new Map<string, string | undefined>();
  readonly #directory = mkdtempDisposableSync(join(tmpdir(), 'berth-stack-'));

  static async open(): Promise<StackUser> {
    const user = new StackUser(await ReleaseCluster.open());
    onTestFinished(() => user.cluster[Symbol.asyncDispose]().finally(user.#directory.remove));
    return user;
  }

  /** A further user of a cluster, whom the caller disposes of. */
  constructor(cluster: ReleaseCluster, name = 'admin') {
    const line = (text = ''): void => {
      this.output += `${text}\n`;
    };
    const output = new PassThrough();
    const terminal: Terminal = {
      isInteractive: false,
      line,
      error: line,
      status() {},
      style: (_, text) => text,
      output,
    };
    const sleep = (ms: number) => (this.sleep ?? slowPolling(cluster.world))(ms);
    this.cluster = cluster;
    this.context = { ...cluster.contextOf({ user: name, sleep }), terminal, stack: namespace, namespace };
    const seen = new Set<string>();
    cluster.core.cache.onChange(() => {
      for (const { metadata, spec } of cluster.list(resources.pods).filter((pod) => pod.spec.nodeName)) {
        if (!seen.has(metadata.uid)) this.#started.set(metadata.uid, spec.containers[0]?.image);
        seen.add(metadata.uid);
      }
    });
  }

  [Symbol.dispose](): void {
    this.#directory.remove();
  }

  get started(): readonly (string | undefined)[] {
    return [...this.#started.values()];
  }

  get running(): readonly (string | undefined)[] {
    const pods = this.cluster.list(resources.pods).filter((pod) => isReady(pod) && !pod.metadata.deletionTimestamp);
    return pods.map(({ spec }) => spec.containers[0]?.image).sort();
  }

  /** `x-token` becomes the content of the file `token`. */
  async deploy(project: Readonly<Record<string, unknown>>, options: Partial<DeployOptions> = {}): Promise<number> {
    this.reset();
    const file = join(this.#directory.path, 'compose.json');
    writeFileSync(file, JSON.stringify(project));
    writeFileSync(join(this.#directory.path, 'token'), String(project['x-token']));
    const read = await readStack(namespace, { composeFile: [file] }, this.context.terminal, { hasLocalNodes: false });
    if (read === undefined) throw new Error(this.output);
    return await deploy(this.context, read, { ...waiting, push: false, registryAuth: false, ...options });
  }

  rollBack(options: Partial<RollbackOptions> = {}): Promise<number> {
    this.reset();
    return rollBackStack(this.context, { ...waiting, yes: false, ...options });
  }

  async history(): Promise<string> {
    return (await stackReleases(this.context)).map(({ number, result }) => `${number} ${result}`).join(', ');
  }

  reset(): void {
    this.output = '';
    this.#started.clear();
  }
}
