import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { createInterface } from 'node:readline';
import { type ImageNode, masked, repositoryOf, shortImageName, withDigest } from '@berth/api';
import type { BuildPlan } from '@berth/compose';
import { notPrepared } from '@berth/stack';
import { deployTag } from '../image/deploy-tags.ts';
import { type FinalStage, finalStage } from '../image/final-stage.ts';
import { docker, type LocalImage, localImage } from '../image/local-images.ts';
import { dockerfileOf, mentionsImage, replacedDataObstacles } from './build-context.ts';
import type { StackContext } from './stack-context.ts';

/** An image that a deploy has built, or has found in this machine's engine. */
export interface BuiltImage {
  /** Content-addressed, so that pods are replaced only when the image changes. */
  readonly reference: string;
  readonly image: LocalImage;
  readonly origin: BuildPlan['origin'];
  readonly stage?: FinalStage | undefined;
}

export interface Build extends BuildPlan {
  /** The user's own image, which keeps the name of the build. */
  readonly replaces?: LocalImage;
}

interface BuildOptions {
  readonly push: boolean;
  readonly nodes: readonly ImageNode[];
  /** If the caller has asked for them already. */
  readonly engine?: Promise<EngineFacts> | undefined;
  readonly beforeBuild?: BeforeBuild | undefined;
}

/** Gets the results so far, and the final stage of the next build. */
export type BeforeBuild = (finished: readonly BuiltImage[], stage: FinalStage | undefined) => void;

/**
 * Builds images with the local Docker Engine, and pushes them or tags them for the namespace. The result is keyed by
 * the image name in the Compose file.
 */
export async function buildImages(
  { checkout, namespace, terminal }: StackContext,
  plans: readonly Build[],
  { beforeBuild, engine, nodes, push }: BuildOptions,
): Promise<ReadonlyMap<string, BuiltImage>> {
  const obstacles = plans.flatMap(replacedDataObstacles);
  if (obstacles.length > 0) throw notPrepared(obstacles);
  const built = new Map<string, BuiltImage>();
  /** Services often differ only in their command. */
  const byInputs = new Map<string, LocalImage>();
  /** The image IDs by their names. An unchanged build has its names already. */
  const named = new Map<string, string>();
  await using cleanups = new AsyncDisposableStack();
  for (const [index, plan] of plans.entries()) {
    const failed = (action: string, remedy: string) => (cause: Error) => {
      const problem = `${plan.origin}: the image ${plan.image} cannot be ${action}: ${cause.message}. ${remedy}`;
      throw notPrepared([problem], { cause });
    };
    const notBuilt = failed('built', 'Correct the error that Docker reports, and deploy again');
    const tag = async ({ id }: LocalImage, name: string): Promise<void> => {
      if (named.get(shortImageName(name)) !== id) await docker('tag', '--', id, name).catch(notBuilt);
      named.set(shortImageName(name), id);
    };
    engine ??= engineFacts(nodes);
    const { architecture, load } = await engine.catch(notBuilt);
    const platform = platformArguments(plan, { nodes, own: architecture }, terminal);
    const args = plan.args.filter((option) => option !== `--tag=${plan.image}`);
    const inputs = JSON.stringify([args, plan.context, plan.dockerfile, plan.environment]);
    const stage = finalStage(dockerfileOf(plan), args);
    let image = byInputs.get(inputs);
    if (image === undefined) {
      terminal.line(`building ${plan.image}`);
      beforeBuild?.([...built.values()], stage);
      // A new tag can name only the result of this build. The ID that a builder reports may be unknown to the engine.
      const result = `berth-build:${randomUUID()}`;
      await build({ ...plan, args: [...args, ...platform, ...load, `--tag=${result}`] }, checkout?.secrets ?? []).catch(
        notBuilt,
      );
      cleanups.defer(() => docker('rmi', '--', result).then(ignore, ignore));
      image = await localImage(result).catch(
        failed('read after its build', 'Choose a builder that can load its result into Docker'),
      );
      byInputs.set(inputs, image);
      for (const name of image.tags ?? []) named.set(shortImageName(name), image.id);
    }
    const own = deployTag(namespace, plan, image, 'built');
    const { replaces } = plan;
    await tag(image, own);
    if (replaces !== undefined) {
      await tag(replaces, deployTag(namespace, plan, replaces, 'replaced'));
      // A later build finds its base by name, so the name is lent to the new image until the builds have ended.
      if (plans.slice(index + 1).some((later) => mentionsImage(later, plan.image))) {
        cleanups.defer(() => tag(replaces, plan.image));
        await tag(image, plan.image);
      }
    } else for (const name of new Set([plan.image, plan.storedAs ?? plan.image])) await tag(image, name);
    const reference = push
      ? await pushed(plan.image).catch(failed('pushed', 'Check its name and your `docker login`'))
      : own;
    built.set(plan.image, { reference, image, origin: plan.origin, stage });
  }
  return built;
}

function ignore(): void {}

export interface EngineFacts {
  /** Empty if no node has a known one. */
  readonly architecture: string;
  readonly load: readonly string[];
}

export async function engineFacts(nodes: readonly ImageNode[]): Promise<EngineFacts> {
  const [architecture, load] = await Promise.all([
    nodes.some((node) => node.architecture) ? docker('version', '--format', '{{.Server.Arch}}') : '',
    loadArguments(),
  ]);
  return { architecture, load };
}

/** A builder in a container keeps its result to itself without `--load`, which the classic builder does not know. */
function loadArguments(): Promise<readonly string[]> {
  return docker('build', '--load', '--help').then(
    () => ['--load'],
    () => [],
  );
}

/** Without a platform in the file or the environment, an image is built for the nodes instead of for this machine. */
function platformArguments(
  { args, image }: BuildPlan,
  { nodes, own }: { readonly nodes: readonly ImageNode[]; readonly own: string },
  terminal: StackContext['terminal'],
): readonly string[] {
  if (args.some((option) => option.startsWith('--platform=')) || process.env['DOCKER_DEFAULT_PLATFORM']) return [];
  const architectures = [...new Set(nodes.flatMap(({ architecture }) => architecture ?? []))].sort();
  const [first] = architectures;
  if (first === undefined) return [];
  const chosen = architectures.includes(own) ? own : first;
  if (architectures.length > 1)
    terminal.error(
      `Warning: the nodes are ${architectures.join(' and ')}, and ${image} is built only for ${chosen}; set \`platform: linux/${chosen}\` to keep its pods on those nodes`,
    );
  return chosen === own ? [] : [`--platform=linux/${chosen}`];
}

async function build({ args, context, dockerfile, environment }: BuildPlan, secrets: readonly string[]): Promise<void> {
  const { promise, reject, resolve } = Promise.withResolvers<void>();
  // Default attestations have a time stamp, which gives every build a new id in the containerd image store. Unlike `--provenance=false`, the variable
  // does not disturb builders that know no attestations.
  const env = { BUILDX_NO_DEFAULT_ATTESTATIONS: '1', ...process.env, ...environment };
  // A builder prints its arguments, and a pipeline keeps its log. A terminal keeps the builder's own display.
  const isMasked = secrets.length > 0 && !process.stderr.isTTY;
  const output = isMasked ? 'pipe' : 2;
  // Send build progress to stderr, to keep stdout for our own output.
  const child = spawn('docker', ['build', ...args, '--', context], {
    env,
    stdio: [dockerfile === undefined ? 'ignore' : 'pipe', output, output],
  });
  for (const input of [child.stdout, child.stderr])
    if (input !== null)
      createInterface({ input }).on('line', (line) => process.stderr.write(`${masked(line, secrets)}\n`));
  child.on('error', (error) => reject(new Error(`cannot run docker to build images: ${error.message}`)));
  child.on('close', (code) => (code === 0 ? resolve() : reject(new Error(`docker build exited with code ${code}`))));
  child.stdin?.on('error', () => undefined);
  child.stdin?.end(dockerfile);
  return promise;
}

/** The digest is taken from the output of the push: the engine lists digests under shortened names, and for every registry that has the image. */
async function pushed(image: string): Promise<string> {
  const output = await docker('push', '--', image);
  const digest = /digest: (sha256:[0-9a-f]{64})/.exec(output)?.[1];
  if (digest === undefined)
    throw new Error(`docker push ${image} did not report a digest: ${output.split('\n').at(-1)}`);
  return withDigest(repositoryOf(image), digest);
}
