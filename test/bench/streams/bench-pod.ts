import { run } from '../../system/support/command.ts';
import { ensureTestImages, image } from '../../system/support/test-image.ts';

export interface BenchPod {
  readonly name: string;
  /** The Docker ID of the pod's container. */
  readonly containerId: string;
  readonly address: string;
}

/** Runs `work` with a temporary pod whose only container runs `command`. */
export async function withPod(
  name: string,
  command: readonly string[],
  work: (pod: BenchPod) => Promise<void>,
): Promise<void> {
  await ensureTestImages();
  const container = { name: 'c', image, imagePullPolicy: 'Never', command };
  const manifest = {
    apiVersion: 'v1',
    kind: 'Pod',
    metadata: { name },
    spec: { terminationGracePeriodSeconds: 0, containers: [container] },
  };
  try {
    await run('kubectl', ['apply', '-f', '-'], { input: JSON.stringify(manifest) });
    await run('kubectl', ['wait', `pod/${name}`, '--for=condition=Ready', '--timeout=60s']);
    const facts = '{.status.podIP} {.status.containerStatuses[0].containerID}';
    const [address = '', id = ''] = (await run('kubectl', ['get', 'pod', name, '-o', `jsonpath=${facts}`])).split(' ');
    await work({ name, address, containerId: id.replace('docker://', '') });
  } finally {
    await run('kubectl', ['delete', 'pod', name, '--ignore-not-found', '--wait=false']);
  }
}
