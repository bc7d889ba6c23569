import { asSpecified, type KeyTable, refused, served, withoutEffect } from './key-facts.ts';

const labels = served('annotations of the object');
const external = served('must already exist; it is neither created nor deleted');
const driver = 'Docker Engine plugins';

export const networkKeys: KeyTable = {
  attachable: withoutEffect('all pods can reach each other'),
  driver: withoutEffect('there is one network'),
  driver_opts: withoutEffect('there is one network'),
  enable_ipv4: withoutEffect('pods always have an IPv4 address'),
  enable_ipv6: withoutEffect('pods have no IPv6 address'),
  external: served('its services find each other as NAME.STACK'),
  internal: withoutEffect('pods can reach external networks'),
  ipam: withoutEffect("addresses come from the cluster's pod network"),
  labels: withoutEffect('there is one network'),
  name: withoutEffect('there is one network'),
};

export const volumeKeys: KeyTable = {
  driver: served('`local`; others are rejected'),
  driver_opts: served('`type: nfs` with `device` and its options in `o`; `o: bind`; `type: tmpfs`, one for each pod'),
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
  template_driver: refused('templates; use `content`, which interpolates variables'),
};

export const secretKeys: KeyTable = {
  driver: refused(driver),
  driver_opts: refused(driver),
  environment: asSpecified,
  external,
  file: asSpecified,
  labels,
  name: asSpecified,
  template_driver: refused('templates'),
};

/** The keys of a file, without those of services. */
export const projectKeys: KeyTable = {
  configs: served('ConfigMaps'),
  include: asSpecified,
  models: refused('language models'),
  name: served('the name on the command line takes precedence'),
  networks: served('names only; there is one network'),
  secrets: served('Secrets'),
  services: asSpecified,
  version: asSpecified,
  volumes: served('persistent volume claims'),
};
