import { generateKeyPairSync } from 'node:crypto';
import { rmSync } from 'node:fs';
import { createServer } from 'node:http';
import { imageSection } from '@berth/api/images';
import { temporaryDirectory } from '@berth/testing';
import { realWorld as world } from '@berth/world';
import { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { ImageStore } from '../../../test/support/node-agent/image-store.ts';
import { joinAt } from '../../node-agent/src/identity/join-cluster.ts';
import { ImageAllowance } from '../../node-agent/src/image/image-allowance.ts';
import { serveImages } from '../../node-agent/src/image/image-endpoints.ts';
import { EngineImageProvider } from '../../node-agent/src/image/image-provider.ts';
import { PrivateImages } from '../../node-agent/src/image/private-images.ts';
import { ProvenBases } from '../../node-agent/src/image/proven-bases.ts';
import { RecordedImages } from '../../node-agent/src/image/recorded-images.ts';
import { silentLog as log } from '../../node-agent/src/logging/log.ts';
import { ConfigStore } from '../../node-agent/src/pod-spec/config-store.ts';
import { NodeSections } from '../../node-agent/src/session/node-sections.ts';
import { TunnelHandler } from '../../node-agent/src/tunnel/tunnel-handler.ts';
import { VolumeSpace } from '../../node-agent/src/volume/space/volume-space.ts';

export interface ImageNode extends Disposable {
  readonly engine: ImageStore;
  readonly recorded: RecordedImages;
  readonly disk: { totalBytes: number; freeBytes: number };
  /** Ends the session. The result opens another one. */
  disconnect(): () => void;
}

/** The agent's code for loaded images on a real session, with images in memory. It runs no pods. */
export async function joinImageNode(
  { gateway, token, url }: Readonly<Record<'gateway' | 'token' | 'url', string>>,
  nodeName: string,
  freeBytes = 1e11,
): Promise<ImageNode> {
  const key = generateKeyPairSync('ec', { namedCurve: 'P-256' }).privateKey.export({ type: 'pkcs8', format: 'pem' });
  const identity = await joinAt(url, { nodeName, token, privateKey: String(key) });
  const stack = new DisposableStack();
  let agent = stack.use(new ScriptedAgent(gateway, nodeName, identity));
  const engine = new ImageStore();
  const sections = new NodeSections({
    reports: {
      sectionApplied: (value) => agent.send({ $case: 'sectionApplied', value }),
      sectionReport: (value) => agent.send({ $case: 'sectionReport', value }),
    },
    world,
    log,
  });
  const ignore = () => undefined;
  const recorded = stack.use(
    new RecordedImages({
      engine,
      nodeName,
      report: (all) => sections.report(imageSection, all),
      onChange: ignore,
      world,
      log,
    }),
  );
  stack.use(sections.subscribe(imageSection, (entries) => recorded.assign(entries)));
  const disk = { totalBytes: 1e11, freeBytes };
  const space = new VolumeSpace({ path: '/images', measure: async () => disk, sizeOf: async () => 0, world, log });
  const allowance = new ImageAllowance(engine, async () => undefined);
  const directory = await temporaryDirectory('image-node');
  stack.defer(() => rmSync(directory.path, { recursive: true, force: true }));
  const provider = new EngineImageProvider({
    ...{ engine, world, config: new ConfigStore(), events: { emit: ignore }, defaultRegistry: 'default.example' },
    privateImages: await PrivateImages.open(`${directory.path}/private-images.json`, engine, log),
  });
  const images = {
    engine,
    architecture: 'amd64',
    recorded,
    space,
    allowance,
    bases: new ProvenBases(world.clock),
    onLoaded: ignore,
    provide: provider.provide.bind(provider),
  };
  const pages = createServer((request, response) => void serveImages(images, request, response));
  const tunnels = new TunnelHandler({ pages, identity: () => identity, find: ignore, world, log } as never);
  const greet = (): void => {
    agent.hello(
      { features: { sections: [imageSection.name] } },
      { metadata: { annotations: { 'berth.dev/version': '0.6.0' } } },
    );
    agent.keepAlive();
  };
  const disconnect = () => {
    agent[Symbol.dispose]();
    return (): void => {
      agent = stack.use(new ScriptedAgent(gateway, nodeName, identity));
      greet();
    };
  };
  greet();
  await agent.next('section');
  stack.use(
    world.timers.every(10, () => {
      for (const { $case, value } of agent.received.splice(0)) {
        if ($case === 'section') sections.set(value.name, value.content);
        if ($case === 'openTunnel') tunnels.open(value);
      }
    }),
  );
  return Object.assign(stack, { disconnect, disk, engine, recorded });
}
