import { asSpecified, type KeyTable, refused, served, withoutEffect } from './key-facts.ts';

const labels = served('annotations of the object');
const external = served('it is there already: nothing is made, and nothing removed');
const driver = 'plug-ins of the Docker Engine';

export const networkKeys: KeyTable = {
  attachable: withoutEffect('everybody can reach everybody'),
  driver: withoutEffect('there is one network'),
  driver_opts: withoutEffect('there is one network'),
  enable_ipv4: withoutEffect('copies always have an IPv4 address'),
  enable_ipv6: withoutEffect('copies have no IPv6 address'),
  external: served('its services find each other as NAME.STACK'),
  internal: withoutEffect('copies can reach the outside'),
  ipam: withoutEffect('addresses come from the range of the cluster'),
  labels: withoutEffect('there is one network'),
  name: withoutEffect('there is one network'),
};

export const volumeKeys: KeyTable = {
  driver: served('`local`; others are refused'),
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
  template_driver: refused('templates: variables are put in by `content`'),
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
  name: served('the name on the command line counts'),
  networks: served('names: there is one network'),
  secrets: served('Secrets'),
  services: asSpecified,
  version: asSpecified,
  volumes: served('persistent volume claims'),
};
