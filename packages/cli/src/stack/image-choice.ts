// For each service with `build`, a deploy either builds the image or uses one that exists.
import { type ImageNode, runsOn } from '@berth/api';
import { type BuildPlan, isBuildOf, type ServiceImage } from '@berth/compose';
import {
  accountPullSecrets,
  type DeployContext,
  type DeployingProgram,
  deployedBuild,
  inspectImages,
  type LiveService,
  liveServices,
  plannedLogins,
  type ReadStack,
} from '@berth/stack';
import { deployTag, hasDeployTag, type Role } from '../image/deploy-tags.ts';
import { type LocalImage, localImage, shortId } from '../image/local-images.ts';
import { missingBuildFile } from './build-context.ts';
import type { Build, BuiltImage } from './image-builds.ts';

export interface BuildFlags {
  /** True: build whatever the policy. False: never build. Absent: `pull_policy` decides. */
  readonly build?: boolean | undefined;
  /** False: build without the builder's cache. */
  readonly cache?: boolean;
  /** `KEY=VALUE`, or `KEY` for the value in the environment. */
  readonly buildArg?: readonly string[];
  /** Push locally built images to their registries. It implies `build`. */
  readonly push?: boolean;
}

export interface ChoiceOptions extends BuildFlags {
  readonly program: DeployingProgram;
  readonly nodes: readonly ImageNode[];
  readonly registryAuth: boolean;
  /** If absent, nothing is pulled, and a pull is assumed to succeed. */
  readonly pullTimeoutMs?: number;
}

/** The maps are keyed by the `image` of a build. */
export interface ImageChoices {
  readonly builds: readonly Build[];
  /** The images of this machine that the nodes need. */
  readonly local: ReadonlyMap<string, BuiltImage>;
  /** As in `PlanOptions`. */
  readonly existing: ReadonlyMap<string, string | undefined>;
  readonly obstacles: readonly string[];
}

type Choice =
  | { readonly kind: 'build'; readonly replaces?: LocalImage }
  | { readonly kind: 'local'; readonly image: LocalImage }
  | { readonly kind: 'existing'; readonly reference: string | undefined }
  | { readonly kind: 'missing' };

interface Situation extends ChoiceOptions {
  readonly context: DeployContext;
  readonly read: ReadStack;
  readonly live: ReadonlyMap<string, LiveService>;
}

/** Decides where the image of each build comes from. It changes nothing, except that nodes may pull images. */
export async function chooseImages(
  context: DeployContext,
  read: ReadStack,
  options: ChoiceOptions,
): Promise<ImageChoices> {
  const [builds, obstacles]: [Build[], string[]] = [[], []];
  const [local, existing] = [new Map<string, BuiltImage>(), new Map<string, string | undefined>()];
  const live = read.builds.length === 0 ? new Map() : await liveServices(context, read.services);
  const more = flagArguments(options);
  for (const plan of read.builds) {
    const { image: name, origin } = plan;
    const choice = await choose(plan, { ...options, context, read, live });
    if (choice.kind === 'build') builds.push({ ...plan, ...choice, args: [...plan.args, ...more] });
    if (choice.kind === 'existing') existing.set(name, choice.reference);
    if (choice.kind === 'local') {
      const role = hasDeployTag(choice.image, 'built') ? 'built' : 'sent';
      const reference = deployTag(context.namespace, plan, choice.image, role);
      local.set(name, { reference, image: choice.image, origin });
    }
    if (choice.kind === 'missing')
      obstacles.push(
        options.build === false
          ? `${origin}: the image ${name} does not exist, and --no-build forbids building it. Deploy without --no-build`
          : `${origin}: the image ${name} does not exist, and cannot be built because ${missingBuildFile(plan)} is missing. Correct \`image\` or \`build\``,
      );
  }
  // Services may share a name, and have different policies.
  for (const { image } of builds) for (const others of [local, existing]) others.delete(image);
  return { builds, local, existing, obstacles };
}

/** Later options override those of the file. */
function flagArguments({ buildArg = [], cache = true }: BuildFlags): readonly string[] {
  const args = buildArg.flatMap((arg) => {
    if (!/^[^=\s]+(?:=|$)/.test(arg))
      throw new Error('--build-arg: expected KEY=VALUE or KEY, got an argument whose KEY is empty or has a space');
    return arg.includes('=') || Object.hasOwn(process.env, arg) ? `--build-arg=${arg}` : [];
  });
  return [...args, ...(cache ? [] : ['--no-cache'])];
}

async function choose(plan: BuildPlan, situation: Situation): Promise<Choice> {
  const { build, context, push, read } = situation;
  const { image, origin, policy = 'build' } = plan;
  if (build === true || push === true || (build === undefined && policy === 'build')) return { kind: 'build' };
  const missingFile = missingBuildFile(plan);
  const canBuild = build !== false && missingFile === undefined;
  const local = await localImage(image).catch(() => undefined);
  if (canBuild && policy === 'unset') return await defaultBuild(plan, local, situation);
  // Only other builds use this image, and their builder pulls it.
  if (!read.services.some(({ images }) => images.some(({ name }) => isBuildOf(plan, name))))
    return canBuild && local === undefined ? { kind: 'build' } : { kind: 'existing', reference: undefined };
  const found = await existingImage(plan, local, situation);
  if (found === undefined) return { kind: canBuild ? 'build' : 'missing' };
  if (build === false) return found;
  const reason = missingFile === undefined ? 'of its `pull_policy`' : `${missingFile} is missing`;
  const remedy = missingFile === undefined ? '. To deploy changed code, pass --build or set `pull_policy: build`' : '';
  // An image from a registry is what the file asks for. Any other may be an outdated build of this code.
  if (missingFile === undefined && found.kind === 'existing' && found.reference === undefined)
    context.terminal.line(`using the existing image ${image}; --build builds it instead`);
  else
    context.terminal.error(
      `Warning: ${origin}: the existing image ${image} is used without a build, because ${reason}${remedy}`,
    );
  return found;
}

/** Without a policy, a deploy builds, although Compose would run an image that exists. */
async function defaultBuild(plan: BuildPlan, local: LocalImage | undefined, situation: Situation): Promise<Choice> {
  const { image, origin } = plan;
  const warn = (problem: string): void =>
    situation.context.terminal.error(
      `Warning: ${origin}: a build replaces ${problem}. To run that image as Compose does, set \`pull_policy: missing\`; to always build, set \`pull_policy: build\``,
    );
  if (local !== undefined) {
    if (hasDeployTag(local, 'built')) return { kind: 'build' };
    warn(`the image ${image}, which Berth did not build`);
    return { kind: 'build', replaces: local };
  }
  if (deployedReference(plan, situation) !== undefined) return { kind: 'build' };
  if ((await askNodes(plan, 'never', situation)).fault === undefined) warn(`the image ${image} that the nodes have`);
  else if (image.includes('/')) warn(`the image ${image}, if its registry has one`);
  return { kind: 'build' };
}

/** Looks at the deployed image, the nodes, the registry and this machine, in that order unless the policy is `always`. */
async function existingImage(
  plan: BuildPlan,
  found: LocalImage | undefined,
  situation: Situation,
): Promise<Choice | undefined> {
  const { context, nodes, pullTimeoutMs } = situation;
  const { image, origin, policy = 'build' } = plan;
  const pull = policy === 'build' ? 'never' : policy === 'unset' ? 'missing' : policy;
  const isUsable = nodes.length === 0 || nodes.some(({ architecture }) => runsOn(found?.architecture, architecture));
  const local: Choice | undefined = found && isUsable ? { kind: 'local', image: found } : undefined;
  const reference = deployedReference(plan, situation);
  const isNewer =
    found &&
    local &&
    reference !== undefined &&
    isNewerThan(reference, found, situation.build === false && policy === 'unset' ? ['built', 'replaced'] : ['built']);
  const sent: Choice | undefined =
    reference === undefined ? undefined : isNewer ? local : { kind: 'existing', reference };
  // An image that the user has pulled comes from its registry. One that may be the user's own build is sent.
  const isPulled = isNewer && found.origin === 'registry';
  if (sent !== undefined && (pull === 'always' ? pullTimeoutMs === undefined : !isPulled)) return sent;
  const { fault, isOnNodes } = await askNodes(plan, pull, situation);
  const named: Choice = { kind: 'existing', reference: undefined };
  if (fault === undefined) return named;
  if (fault.kind === 'absent') return pull === 'never' ? (sent ?? local) : named;
  if (fault.kind !== 'pull') return sent ?? local ?? (pull === 'never' ? undefined : named);
  context.terminal.error(`Warning: ${origin}: the image ${image} cannot be pulled: ${fault.cause}`);
  return sent ?? ((await isOnNodes()) ? { kind: 'existing', reference: image } : local);
}

/** An image with an `outdated` role is left from a deploy on this machine, and a colleague may have deployed since. */
function isNewerThan(deployed: string, local: LocalImage, outdated: readonly Role[]): boolean {
  const isDeployed = [shortId(local.id), ...local.digests].some((id) => deployed.endsWith(id));
  return !isDeployed && !outdated.some((role) => hasDeployTag(local, role));
}

function deployedReference(plan: BuildPlan, { context, live, read }: Situation): string | undefined {
  const deployed = deployedBuild({ ...read, namespace: context.namespace, live }, plan);
  return deployed?.isSameTag ? deployed.reference : undefined;
}

async function askNodes(plan: BuildPlan, pull: ServiceImage['pull'], situation: Situation) {
  const { context, program, read } = situation;
  const servicesWith = (policy: ServiceImage['pull']) =>
    read.services.map((service) => ({
      ...service,
      images: service.images.flatMap((each) =>
        isBuildOf(plan, each.name) ? { ...each, name: plan.image, pull: policy } : [],
      ),
    }));
  const references = new Map<string, string>();
  const services = servicesWith(pull);
  const auth = await plannedLogins(context, { ...situation, read: { services }, references });
  const secrets = [...(auth ? [auth.secret] : []), ...(await accountPullSecrets(context))];
  const request = { ...situation, references, pullSecrets: secrets.map(({ data = {} }) => data) };
  const faultOf = async (asked: typeof services) => {
    const { faults, images } = await inspectImages(program, { ...request, services: asked });
    return faults.get(plan.image) ?? (images.has(plan.image) ? undefined : ({ kind: 'unknown' } as const));
  };
  return {
    fault: await faultOf(services),
    isOnNodes: async () => pull === 'always' && (await faultOf(servicesWith('never'))) === undefined,
  };
}
