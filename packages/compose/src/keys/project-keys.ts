import { asSpecified, ignored, type KeyTable, supported, unsupported } from './key-support.ts';

const labels = supported('annotations of the object');
const external = supported('must already exist; it is neither created nor deleted');
const oneInterface = 'all networks use the pod network';
const driver = 'Docker Engine plugins';

export const networkKeys: KeyTable = {
  attachable: supported('other stacks may join it as `STACK_NETWORK`'),
  driver: ignored(oneInterface, ['bridge', 'overlay']),
  driver_opts: ignored(oneInterface),
  enable_ipv4: ignored('pods always have an IPv4 address'),
  enable_ipv6: ignored('pods have no IPv6 address'),
  external: supported('shared with other stacks, whose services are found as NAME.STACK'),
  internal: supported('a service with only internal networks reaches nothing outside them, except DNS'),
  ipam: supported(
    "[`pod-addresses`](stacks.md#differences-from-compose): addresses come from the cluster's pod network",
  ),
  labels: ignored('a network is not an object of the cluster'),
  name: supported('other stacks may join it under this name'),
};

export const volumeKeys: KeyTable = {
  driver: supported('`local`; others are rejected'),
  driver_opts: supported(
    '`size` of the claim, by default 10 GiB; `type: nfs` with `device` and its options in `o`; `o: bind`; `type: tmpfs`, one for each pod',
  ),
  external,
  labels,
  name: supported('[identifies the volume](stack-volumes.md#rename-a-volume); the default is `STACK_KEY`'),
};

export const configKeys: KeyTable = {
  content: asSpecified,
  environment: asSpecified,
  external,
  file: asSpecified,
  labels,
  name: asSpecified,
  template_driver: unsupported('templates; use `content`, which interpolates variables'),
};

export const secretKeys: KeyTable = {
  driver: unsupported(driver),
  driver_opts: unsupported(driver),
  environment: asSpecified,
  external,
  file: asSpecified,
  labels,
  name: asSpecified,
  template_driver: unsupported('templates'),
};

/** The keys of a file, without those of services. */
export const projectKeys: KeyTable = {
  configs: supported('ConfigMaps'),
  include: asSpecified,
  models: unsupported('language models'),
  name: supported('the name on the command line takes precedence'),
  networks: supported('NetworkPolicies'),
  secrets: supported('Secrets'),
  services: asSpecified,
  version: asSpecified,
  volumes: supported('persistent volume claims'),
};
