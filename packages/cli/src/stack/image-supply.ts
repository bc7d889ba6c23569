import { addAbortSignal } from 'node:stream';
import type { ImageNode } from '@berth/api';
import { isBuildOf } from '@berth/compose';
import { notPrepared, type ReadStack, warnOfOmission } from '@berth/stack';
import { messageOf } from '@berth/world';
import { BaseImages } from '../image/base-images.ts';
import { type OutgoingImage, outgoingImage, sendImages } from '../image/image-transfer.ts';
import { LayerSource } from '../image/layer-source.ts';
import { docker } from '../image/local-images.ts';
import { NamespaceImages } from '../image/node-images.ts';
import type { Terminal } from '../terminal/terminal.ts';
import { BasePulls } from './base-pulls.ts';
import { type BeforeBuild, type BuiltImage, buildImages, type EngineFacts } from './image-builds.ts';
import { type ChoiceOptions, chooseImages, type ImageChoices } from './image-choice.ts';
import { areLocal, knownNodes, localProgram } from './local-plan.ts';
import { readPlanAhead } from './shared-client.ts';
import type { StackContext } from './stack-context.ts';

/** The images of this many nodes are listed during the build, and these nodes pull its base image meanwhile. */
const listedAheadMax = 5;

interface SuppliedImages extends Pick<ImageChoices, 'existing'> {
  readonly built: ReadonlyMap<string, BuiltImage>;
  /** Without the idle services whose build has failed. */
  readonly read: ReadStack;
}

export interface SupplyOptions {
  /** If the caller has asked for them already. */
  readonly engine?: Promise<EngineFacts> | undefined;
  /** Rejects if the nodes no longer need the images. */
  beforeSending?(): Promise<void>;
}

/** Builds or finds the image of each build, and sends it to the nodes. A finished image is sent during the next build. */
export async function supplyImages(
  shared: StackContext,
  whole: ReadStack,
  options: Omit<ChoiceOptions, 'nodes' | 'program'> & SupplyOptions,
): Promise<SuppliedImages> {
  const nodes = (await knownNodes(shared)) ?? [];
  const choices = { ...options, nodes, program: localProgram(shared, nodes) };
  if (options.push || whole.builds.length === 0) return await provideImages(shared, whole, choices);
  await using source = new LayerSource();
  const target = new NamespaceImages(shared.client, shared.namespace);
  const first = nodes.slice(0, listedAheadMax).filter(({ ready }) => ready);
  void Promise.allSettled(first.map(({ name }) => target.list(name)));
  const output = heldOutput(shared.terminal);
  // A failed build ends the pulls and the exports of earlier images, which would keep the command running.
  const ended = new AbortController();
  using _exports = { [Symbol.dispose]: () => ended.abort() };
  const bases = new BaseImages(source.engine);
  const program = options.registryAuth ? choices.program : {};
  const pulls = new BasePulls(shared, { program, timeoutMs: options.pullTimeoutMs, signal: ended.signal });
  const outgoing = ({ image, origin, reference, stage }: BuiltImage) => {
    const whole = outgoingImage(reference, image, source);
    const findBase = () => bases.of(image, stage);
    return { ...whole, origin, findBase, open: () => addAbortSignal(ended.signal, whole.open()) };
  };
  const sent = new Set<string>();
  let sending = Promise.resolve();
  const supplied = await provideImages(shared, whole, choices, (finished, stage) => {
    // Nodes on this machine may share its engine.
    if (stage && !areLocal(nodes))
      void Promise.allSettled(first.map((node) => pulls.pullAhead(node, bases, stage.base)));
    const images = finished.filter(({ reference }) => !sent.has(reference)).map(outgoing);
    for (const { name } of images) sent.add(name);
    sending = sending
      .then(options.beforeSending)
      .then(() => sendToNodes({ ...shared, terminal: output.terminal }, images, { nodes, pulls }));
    sending.catch(() => undefined);
  });
  output.release();
  // A build may take minutes, after which the stack is read again.
  readPlanAhead(shared);
  await sending;
  await options.beforeSending?.();
  const rest = [...supplied.built.values()].filter(({ reference }) => !sent.has(reference));
  await sendToNodes(shared, rest.map(outgoing), { pulls });
  return supplied;
}

/** Keeps lines until `release`, because a builder's display needs the terminal to itself. */
function heldOutput(terminal: Terminal): { readonly terminal: Terminal; release(): void } {
  let held: (() => void)[] | undefined = [];
  const later = (print: () => void): void => (held ? void held.push(print) : print());
  return {
    terminal: {
      ...terminal,
      line: (text) => later(() => terminal.line(text)),
      error: (text) => later(() => terminal.error(text)),
      status: (text) => (held ? undefined : terminal.status(text)),
    },
    release() {
      for (const print of held ?? []) print();
      held = undefined;
    },
  };
}

async function provideImages(
  context: StackContext,
  whole: ReadStack,
  options: ChoiceOptions & SupplyOptions,
  beforeBuild?: BeforeBuild,
): Promise<SuppliedImages> {
  const { engine, nodes, push = false } = options;
  const [built, existing] = [new Map<string, BuiltImage>(), new Map<string, string | undefined>()];
  const provide = async (builds: ReadStack['builds']): Promise<void> => {
    const choices = await chooseImages(context, { ...whole, builds }, options);
    if (choices.obstacles.length > 0) throw notPrepared(choices.obstacles);
    for (const { image, reference } of choices.local.values()) await docker('tag', '--', image.id, reference);
    const results = await buildImages(context, choices.builds, { push, nodes, engine, beforeBuild });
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
  { nodes: known = [], pulls }: { readonly nodes?: readonly ImageNode[]; readonly pulls?: BasePulls } = {},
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
  await sendImages({ ...context, explain, pullBase: pulls?.pull.bind(pulls) }, target, images, nodes);
}
