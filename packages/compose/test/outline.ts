import type { Service, Volume } from '@berth/api';
import type { StackService } from '../src/convert/stack.ts';
import { type Stack, templateOf } from '../src/index.ts';

/** Summarizes a stack in a few lines per service. */
export function outline(stack: Stack): string {
  return stack.services.map((service) => serviceLines(service, stack).join('\n')).join('\n');
}

function serviceLines({ name, waitsFor, workload }: StackService, stack: Stack): readonly string[] {
  const spec = templateOf(workload).spec;
  const replicas = 'replicas' in workload.spec && workload.spec.replicas !== 1 ? ` x${workload.spec.replicas}` : '';
  const images = (spec?.containers ?? []).map(({ image }) => image).join(' + ');
  const volumes = new Map((spec?.volumes ?? []).map((volume) => [volume.name, volume]));
  const mounts = (spec?.containers ?? []).flatMap(({ volumeMounts = [] }) =>
    volumeMounts.map(({ mountPath, name: volume, readOnly }) => {
      return `  ${mountPath} from ${sourceText(volumes.get(volume))}${readOnly === true ? ', read-only' : ''}`;
    }),
  );
  const hostPorts = (spec?.containers ?? []).flatMap(({ ports = [] }) =>
    ports
      .filter(({ hostPort }) => hostPort !== undefined)
      .map(({ containerPort, hostIP = '*', hostPort }) => `  opens ${hostIP}:${hostPort} for ${containerPort}`),
  );
  const order = waitsFor.map(({ condition, service }) => `  after ${service} ${condition.replace('service_', '')}`);
  return [
    `${name}: ${workload.kind}${replicas} of ${images}`,
    ...order,
    ...hostPorts,
    ...opened(workload.metadata.name, stack),
    ...mounts,
  ];
}

function opened(workload: string | undefined, { shared }: Stack): readonly string[] {
  return shared
    .filter((object): object is Service => object.kind === 'Service')
    .filter(({ spec }) => spec.selector?.['berth.dev/service'] === workload)
    .flatMap(({ metadata, spec }) => {
      const ports = (spec.ports ?? []).map(({ port, protocol, targetPort }) => {
        const number = port === targetPort ? `${port}` : `${port} for ${targetPort}`;
        return protocol === 'UDP' ? `${number}/udp` : number;
      });
      if (spec.type === 'LoadBalancer')
        return ports.length > 5 ? [`  opens ${ports.length} ports`] : ports.map((port) => `  opens ${port}`);
      if (spec.type === 'NodePort') return ports.map((port) => `  opens any port for ${port}`);
      return metadata.name === workload ? [] : [`  also called ${metadata.name}`];
    });
}

function sourceText(volume: Volume | undefined): string {
  if (volume?.hostPath !== undefined) return volume.hostPath.path.replace('/srv/shop/', './');
  if (volume?.name.startsWith('anonymous-') === true) return 'an anonymous volume';
  if (volume?.persistentVolumeClaim !== undefined) return `volume ${volume.persistentVolumeClaim.claimName}`;
  if (volume?.emptyDir !== undefined) return 'memory';
  if (volume?.configMap !== undefined) return `config ${volume.configMap.name}`;
  return 'secrets';
}
