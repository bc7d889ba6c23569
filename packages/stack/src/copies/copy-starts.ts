// A service without a health check is ready as soon as its container runs. These functions wait for its program.
import { deepEqual } from '@berth/api';
import type { ReportLine } from '@berth/api/stack';
import { templateOf } from '@berth/compose';
import { liveServices } from '../cluster/stack-view.ts';
import type { CopyRun } from './copy-run.ts';
import type { CopyService } from './copy-workloads.ts';

const retryMs = 500;
const portSeconds = 60;
/** Nothing shows when a program without a health check and a port has started, and a framework can take ten seconds. */
export const workerWatchMs = 15_000;

function uncheckedPorts({ role, workload }: CopyService): readonly number[] {
  const { containers = [] } = templateOf(workload).spec ?? {};
  if (role !== 'serves' || containers.some(({ readinessProbe }) => readinessProbe)) return [];
  return containers
    .flatMap(({ ports = [] }) => ports)
    .flatMap(({ containerPort, protocol = 'TCP' }) => (protocol === 'TCP' ? containerPort : []));
}

export function changedServices(
  services: readonly CopyService[],
  earlier: readonly CopyService[],
): readonly CopyService[] {
  return services.filter(
    ({ workload }) => !earlier.some((each) => deepEqual(templateOf(each.workload), templateOf(workload))),
  );
}

/** After a change, such a service is watched for `workerWatchMs`. */
export function isUnobservable({ role, workload }: CopyService): boolean {
  const { containers = [] } = templateOf(workload).spec ?? {};
  return (
    role === 'serves' && !containers.some((each) => each.readinessProbe ?? each.startupProbe ?? each.ports?.length)
  );
}

/** Waits until each of these services listens on one of its ports, because many programs migrate before that. */
export async function untilListening(
  { ports, target }: CopyRun,
  services: readonly CopyService[],
): Promise<readonly ReportLine[]> {
  const { clock, timers } = target.world;
  const isListening = async (service: CopyService): Promise<boolean> => {
    const pod = (await liveServices(target, services)).get(service.name)?.pods[0]?.metadata.name;
    if (pod === undefined) return true;
    const request = { pod, host: service.name, path: '/', isHttps: false };
    const responses = uncheckedPorts(service).map((port) => ports.requestPod(target.namespace, { ...request, port }));
    return (await Promise.all(responses)).some((each) => each?.isClosed !== true);
  };
  const endMs = clock.wallMs() + portSeconds * 1_000;
  const lines = services
    .filter((each) => uncheckedPorts(each).length > 0)
    .map(async (service): Promise<readonly ReportLine[]> => {
      for (; clock.wallMs() < endMs; await timers.sleep(retryMs)) if (await isListening(service)) return [];
      const text = `${service.name} has opened no port within ${portSeconds} s, so it may still change data. With a healthcheck, a rehearsal waits for it`;
      return [{ subject: 'services', result: 'unchecked', text }];
    });
  return (await Promise.all(lines)).flat();
}
