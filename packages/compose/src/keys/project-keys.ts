import { asSpecified, ignored, type KeyTable, supported, unsupported } from './key-support.ts';

const labels = supported('annotations of the object');
const external = supported('must already exist; it is neither created nor deleted');
const driver = 'Docker Engine plugins';

export const networkKeys: KeyTable = {
  attachable: ignored('all pods can reach each other'),
  driver: ignored('there is one network'),
  driver_opts: ignored('there is one network'),
  enable_ipv4: ignored('pods always have an IPv4 address'),
  enable_ipv6: ignored('pods have no IPv6 address'),
  external: supported('its services find each other as NAME.STACK'),
  internal: ignored('pods can reach external networks'),
  ipam: ignored("addresses come from the cluster's pod network"),
  labels: ignored('there is one network'),
  name: ignored('there is one network'),
};

export const volumeKeys: KeyTable = {
  driver: supported('`local`; others are rejected'),
  driver_opts: supported(
    '`type: nfs` with `device` and its options in `o`; `o: bind`; `type: tmpfs`, one for each pod',
  ),
  external,
  labels,
  name: asSpecified,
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
  networks: supported('names only; there is one network'),
  secrets: supported('Secrets'),
  services: asSpecified,
  version: asSpecified,
  volumes: supported('persistent volume claims'),
};
