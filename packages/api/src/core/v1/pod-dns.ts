import { required } from '../../schema/field.ts';
import { list, text, texts } from '../../schema/field-builder.ts';
import { atomicList } from '../../schema/field-options.ts';
import { type Message, message } from '../../schema/message.ts';
import { dnsSubdomain, ipAddress } from '../../schema/text-formats.ts';

export interface PodDNSConfigOption {
  readonly name?: string;
  readonly value?: string;
}

const podDNSConfigOption: Message<PodDNSConfigOption> = message({
  name: 'core.v1.PodDNSConfigOption',
  description: 'A DNS resolver option.',
  fields: {
    name: text(1, 'The option, e.g. ndots.'),
    value: text(2, 'The value of the option.', { keepZero: true }),
  },
});

export interface PodDNSConfig {
  readonly nameservers?: readonly string[];
  readonly searches?: readonly string[];
  readonly options?: readonly PodDNSConfigOption[];
}

export const podDNSConfig: Message<PodDNSConfig> = message({
  name: 'core.v1.PodDNSConfig',
  description: 'DNS settings that are merged with those from dnsPolicy.',
  fields: {
    nameservers: texts(1, 'Addresses of name servers.', { ...atomicList, each: { format: ipAddress } }),
    searches: texts(2, 'The DNS search domains.', atomicList),
    options: list(3, 'Resolver options.', podDNSConfigOption, atomicList),
  },
});

export interface HostAlias {
  readonly ip: string;
  readonly hostnames?: readonly string[];
}

export const hostAlias: Message<HostAlias> = message({
  name: 'core.v1.HostAlias',
  description: "An entry in the pod's /etc/hosts file.",
  fields: {
    ip: required(text(1, 'The IP address.', { format: ipAddress })),
    hostnames: texts(2, 'The host names for the address.', { ...atomicList, each: { format: dnsSubdomain } }),
  },
});
