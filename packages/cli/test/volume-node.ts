import { realWorld as world } from '@berth/world';
import type { ScriptedAgent } from '../../../test/support/control-plane/scripted-agent.ts';
import { type TestPod, testCaptures, testSpace } from '../../../test/support/node-agent/capture-fixture.ts';
import { HostCommands } from '../../node-agent/src/host/host-commands.ts';
import { silentLog as log } from '../../node-agent/src/logging/log.ts';
import { openVolumeCopies, type VolumeCopiesOptions } from '../../node-agent/src/node-volume-copies.ts';
import { NodeSections } from '../../node-agent/src/session/node-sections.ts';
import { DirectoryQuota } from '../../node-agent/src/volume/directory-quota.ts';
import { VolumeGate } from '../../node-agent/src/volume/file-system/volume-gate.ts';
import { VolumeWorker } from '../../node-agent/src/volume/files/volume-worker.ts';
import { LocalVolumes } from '../../node-agent/src/volume/local-volumes.ts';
import { PodDirectories } from '../../node-agent/src/volume/pod-directories.ts';
import { VolumeDisk } from '../../node-agent/src/volume/volume-disk.ts';

export interface VolumeNode extends AsyncDisposable {
  readonly volumes: LocalVolumes;
  /** The pods that count as mounting every volume. */
  readonly pods: TestPod[];
}

/** The agent's local volumes and volume tasks on a real session, without a container engine. */
export async function openVolumeNode(agent: ScriptedAgent, dataDir: string): Promise<VolumeNode> {
  const stack = new AsyncDisposableStack();
  const directories = new PodDirectories({ root: '', dataDir, runtimeDir: dataDir });
  const host = { directories, commands: new HostCommands(undefined) };
  const storage = { access: stack.use(new VolumeWorker({ world })), disk: new VolumeDisk(directories, world.timers) };
  const quota = new DirectoryQuota(host.commands);
  const volumes = stack.use(
    new LocalVolumes({
      ...storage,
      directories,
      quota,
      retentionMs: 0,
      world,
      log,
      report: (value) => agent.send({ $case: 'folder', value }),
    }),
  );
  const sections = new NodeSections({
    reports: {
      sectionApplied: (value) => agent.send({ $case: 'sectionApplied', value }),
      sectionReport: (value) => agent.send({ $case: 'sectionReport', value }),
    },
    world,
    log,
  });
  const pods: TestPod[] = [];
  const captures = stack.use(testCaptures(dataDir, () => pods));
  const engine = { containers: { subscribe: () => undefined }, podManager: { pods: () => [] } };
  const work = {
    ...engine,
    captures,
    host: { ...host, fileSystem: {} },
    runtimeDir: dataDir,
    sections,
    storage: { ...storage, space: testSpace(dataDir), gate: new VolumeGate() },
  };
  stack.use(await openVolumeCopies({ work, session: {}, world, log } as unknown as VolumeCopiesOptions));
  const capacity = { cpu: '4', memory: '8Gi', pods: '110' };
  agent.hello(
    { features: { sections: [...sections.names()] } },
    { metadata: { annotations: { 'berth.dev/version': '0.6.0' } }, status: { capacity, allocatable: capacity } },
  );
  agent.keepAlive();
  stack.use(
    world.timers.every(10, () => {
      for (const { $case, value } of agent.received.splice(0)) {
        if ($case === 'section') sections.set(value.name, value.content);
        if ($case === 'removeFolder') void volumes.remove(value);
      }
    }),
  );
  return Object.assign(stack, { pods, volumes });
}
