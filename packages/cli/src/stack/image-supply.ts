import type { ImageNode } from '@berth/api';
import { type DeployContext, notPrepared, type ReadStack } from '@berth/compose';
import { isBuildOf, warnOfOmission } from '@berth/compose/internal';
import { messageOf } from '@berth/world';
import { type OutgoingImage, sendImages } from '../image/image-transfer.ts';
import { docker } from '../image/local-images.ts';
import { NamespaceImages } from '../image/node-images.ts';
import { type BuiltImage, buildImages } from './image-builds.ts';
import { type ChoiceOptions, chooseImages, type ImageChoices } from './image-choice.ts';
import type { StackContext } from './stack-context.ts';

interface SuppliedImages extends Pick<ImageChoices, 'existing'> {
  readonly built: ReadonlyMap<string, BuiltImage>;
  /** Without the idle services whose build has failed. */
  readonly read: ReadStack;
}

/** Builds or finds the image of each build. `shared` has the reads of the deploy's preparation. */
export async function provideImages(
  context: StackContext,
  shared: DeployContext,
  whole: ReadStack,
  options: ChoiceOptions,
): Promise<SuppliedImages> {
  const { nodes, push = false } = options;
  const [built, existing] = [new Map<string, BuiltImage>(), new Map<string, string | undefined>()];
  const provide = async (builds: ReadStack['builds']): Promise<void> => {
    const choices = await chooseImages(shared, { ...whole, builds }, options);
    if (choices.obstacles.length > 0) throw notPrepared(choices.obstacles);
    for (const { image, reference } of choices.local.values()) await docker('tag', '--', image.id, reference);
    const results = await buildImages(context, choices.builds, { push, nodes });
    for (const [name, image] of [...choices.local, ...results]) built.set(name, image);
    for (const [name, reference] of choices.existing) existing.set(name, reference);
  };
  const { needed = [], optional = [] } = Object.groupBy(whole.builds, (each) =>
    each.isOptional ? 'optional' : 'needed',
  );
  await provide(needed);
  let read = whole;
  for (const build of optional)
    await provide([build]).catch((error: unknown) => {
      const users = whole.services.filter(({ images }) => images.some(({ name }) => isBuildOf(build, name)));
      const names = users.map(({ name }) => name);
      if (read.without === undefined) throw error;
      warnOfOmission(
        context,
        names.length > 0 ? names : [build.image],
        messageOf(error).replace(/^nothing was changed:\s/, ''),
      );
      read = read.without(names);
    });
  return { built, existing, read };
}

/** Sends all images together, so that each node is listed once, and each image is exported at most once. */
export async function sendToNodes(
  context: StackContext,
  images: readonly (OutgoingImage & { readonly origin: string })[],
  known: readonly ImageNode[] = [],
): Promise<void> {
  const [first] = images;
  if (first === undefined) return;
  const explain = ({ name }: OutgoingImage, cause: Error): Error => {
    const { origin } = images.find((each) => each.name === name) ?? first;
    const problem = `${origin}: ${name} cannot be sent to the nodes: ${cause.message}`;
    return notPrepared([`${problem}. Check the nodes with \`berth status\`, and deploy again`], { cause });
  };
  const target = new NamespaceImages(context.client, context.namespace, context.stack);
  const nodes =
    known.length > 0 ? known : await target.nodes().catch((cause: Error) => Promise.reject(explain(first, cause)));
  await sendImages({ ...context, explain }, target, images, nodes);
}
