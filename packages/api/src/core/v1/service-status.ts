import { type Condition, condition } from '../../meta/v1/condition.ts';
import { filled } from '../../schema/field.ts';
import { int32, list, nested, text } from '../../schema/field-builder.ts';
import { atomicList, mergedBy } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { hostName, ipAddress } from '../../schema/text-formats.ts';
import { unchecked } from '../../schema/unchecked.ts';

export interface PortStatus {
  readonly port: number;
  readonly protocol: string;
  readonly error?: string;
}

const portStatus: Message<PortStatus> = message({
  name: 'core.v1.PortStatus',
  description: 'The status of a load balancer port.',
  fields: {
    port: filled(int32(1, 'The port number.')),
    protocol: filled(text(2, 'Transport protocol.')),
    error: text(3, 'The error for this port, if any.', { keepZero: true }),
  },
});

export interface LoadBalancerIngress {
  readonly ip?: string;
  readonly hostname?: string;
  readonly ipMode?: string;
  readonly ports?: readonly PortStatus[];
}

const loadBalancerIngress: Message<LoadBalancerIngress> = message({
  name: 'core.v1.LoadBalancerIngress',
  description: 'An address at which a load balancer accepts traffic.',
  fields: {
    ip: text(1, 'The IP address of the load balancer.', { format: ipAddress }),
    hostname: text(2, 'The DNS name of the load balancer.', { format: hostName }),
    ipMode: text(3, 'VIP if traffic reaches the nodes addressed to this IP; Proxy if the load balancer proxies it.', {
      keepZero: true,
      values: ['Proxy', 'VIP'],
    }),
    ports: list(4, 'The status of each port.', portStatus, atomicList),
  },
  fill(ingress) {
    if (ingress.ip !== undefined) ingress.ipMode ??= 'VIP';
  },
  check({ ip, ipMode }, errors) {
    if (ip === undefined && ipMode !== undefined)
      errors.forbidden('ipMode', 'may not be specified when `ip` is not set');
  },
});

export interface LoadBalancerStatus {
  readonly ingress?: readonly LoadBalancerIngress[];
}

const loadBalancerStatus: Message<LoadBalancerStatus> = message({
  name: 'core.v1.LoadBalancerStatus',
  description: 'The status of a load balancer.',
  fields: {
    ingress: list(1, 'The addresses of the load balancer.', loadBalancerIngress, atomicList),
  },
});

export interface ServiceStatus {
  readonly loadBalancer?: LoadBalancerStatus;
  readonly conditions?: readonly Condition[];
}

export const serviceStatus: Message<ServiceStatus> = message({
  name: 'core.v1.ServiceStatus',
  description: 'The observed state of a Service.',
  fields: {
    loadBalancer: nested(1, 'The status of the load balancer.', loadBalancerStatus, { default: {} }),
    conditions: list(2, 'The current conditions of the Service.', unchecked(condition), mergedBy('type')),
  },
});
