import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { PassThrough } from 'node:stream';
import { found, type ManifestObject } from '@berth/client';
import { pathOf } from '@berth/client/basics';
import type { Finding } from '@berth/scenario';
import { targetOfObject } from '@berth/stack';
import type { VirtualWorld } from '@berth/world';
import { apply } from '../../packages/cli/src/commands/apply.ts';
import { type PlanFlags, planRequestOf } from '../../packages/cli/src/plan/plan-request.ts';
import { type DeployOptions, deploy } from '../../packages/cli/src/stack/deploy.ts';
import type { StackContext } from '../../packages/cli/src/stack/stack-context.ts';
import { readStack } from '../../packages/cli/src/stack/stack-project.ts';
import type { Terminal } from '../../packages/cli/src/terminal/terminal.ts';
import { openFork, planForks } from '../../packages/fork/src/forks.ts';
import { RegistryClient } from '../support/commands/registry-client.ts';
import { commandWorld } from '../support/commands/virtual-cluster.ts';
import { type Moment, namespace, type ReleaseCluster } from './release-cluster.ts';
import type { Setup } from './sequences.ts';
import { type Commit, composeFile, manifests } from './shop-files.ts';

export const timeoutSeconds = 30;
/** Commands poll this often instead of twice a second, which saves time. */
const pollMs = 3_000;

export function slowPolling(world: VirtualWorld): (delayMs: number) => Promise<void> {
  return (delayMs) => world.runFor(delayMs === 500 ? pollMs : delayMs);
}

export function pathOfObject(object: ManifestObject): string {
  const { name, resource } = targetOfObject(object, namespace);
  return pathOf(resource, namespace, name);
}

/** Brings commits into a cluster with `berth stack deploy`, with `berth apply --prune`, or as a GitOps tool does. */
export class DeployingTool {
  readonly terminal: Terminal;
  readonly #cluster: ReleaseCluster;
  readonly #setup: Setup;
  readonly #directory: string;
  /** The paths of the objects that the GitOps tool has applied. */
  #inventory: readonly string[] = [];

  constructor(cluster: ReleaseCluster, setup: Setup, directory: string, log: string[]) {
    const line = (text = ''): void => void (text.endsWith('unchanged') || log.push(`    ${text}`));
    const output = new PassThrough();
    this.terminal = { isInteractive: false, line, error: line, status() {}, style: (_style, text) => text, output };
    this.#cluster = cluster;
    this.#setup = setup;
    this.#directory = directory;
  }

  get stackContext(): StackContext {
    const { client, world } = this.#cluster;
    return {
      client,
      terminal: this.terminal,
      world: commandWorld(world, slowPolling(world)),
      stack: namespace,
      namespace,
    };
  }

  async deploy(
    commit: Commit,
    { services = [], wait = true }: Partial<Pick<DeployOptions, 'services' | 'wait'>> = {},
  ): Promise<void> {
    if (this.#setup.tool === 'gitOps') return await this.#synchronize(commit);
    const { client, terminal, world } = this.stackContext;
    const flags = this.filesOf(commit);
    if (this.#setup.tool === 'applySet') {
      await apply(client, terminal, world, { ...flags, dryRun: false, ...(wait && { wait, timeout: timeoutSeconds }) });
      return;
    }
    const read = await readStack(namespace, flags, terminal, { hasLocalNodes: false });
    if (read === undefined) throw new Error('the Compose file has errors');
    const options = { dryRun: false, push: false, registryAuth: false, services, wait, timeoutSeconds };
    await deploy(this.stackContext, read, { ...options, accept: ['lost-host', 'lost-protection'] });
  }

  /** Writes the files of a commit, and returns the flags that name them. */
  filesOf(commit: Commit): PlanFlags {
    const file = join(this.#directory, 'shop.json');
    const { tool } = this.#setup;
    if (tool === 'stack') {
      writeFileSync(join(this.#directory, 'token'), commit.secret);
      writeFileSync(file, JSON.stringify(composeFile(this.#setup, commit)));
      return { stack: namespace, composeFile: [file] };
    }
    writeFileSync(file, JSON.stringify({ apiVersion: 'v1', kind: 'List', items: manifests(this.#setup, commit) }));
    return { filename: [file], ...(tool === 'applySet' && { prune: true, applyset: 'shop' }) };
  }

  /** The failures and warnings that `berth plan` would have printed at that moment. */
  async plan(moment: Moment, flags: PlanFlags): Promise<readonly Finding[]> {
    using environment = new DisposableStack();
    // The plan of a stack would read the developer's Docker logins.
    const { env } = process;
    process.env = { ...env, DOCKER_CONFIG: this.#directory };
    environment.defer(() => void Object.assign(process, { env }));
    const state = await this.#cluster.stateAt(moment);
    await using source = await openFork(state, { seed: 2, controllers: [] });
    const world = commandWorld(source.world, slowPolling(source.world));
    const context = { client: new RegistryClient(source, { namespace }), terminal: this.terminal, world };
    const host = { mayWrite: async () => true, onRun: () => undefined, settleLimitMs: 900_000 };
    const { runs } = await planForks(state, await planRequestOf(context, flags), host);
    return runs.flatMap(({ findings }) => findings).filter(({ severity }) => /failure|warning/.test(severity));
  }

  /** Applies on the server side, and prunes at once. */
  async #synchronize(commit: Commit): Promise<void> {
    const { client } = this.#cluster;
    const objects = manifests(this.#setup, commit);
    const query = { fieldManager: 'gitops', force: true };
    const contentType = 'application/apply-patch+yaml';
    // Helm also writes Jobs after the other workloads.
    for (const body of objects.toSorted((one, other) => Number(one.kind === 'Job') - Number(other.kind === 'Job'))) {
      if (body.kind === 'Job') await this.#cluster.world.runFor(500);
      await client.json({ method: 'PATCH', path: pathOfObject(body), query, contentType, body });
    }
    const paths = objects.map(pathOfObject);
    for (const path of this.#inventory)
      if (!paths.includes(path) && (await found(client, path))) await client.json({ method: 'DELETE', path });
    this.#inventory = paths;
  }
}
