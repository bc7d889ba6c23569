// Which files and variables the Compose files of a project name.
import type { MapValue } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import type { Variables } from '../document/interpolation.ts';
import { Problems } from '../document/problems.ts';
import { hostPath } from '../syntax/file-path.ts';
import type { FileReading } from './stack-settings.ts';

export interface FileUse {
  /** Absolute, or relative to the working directory. */
  readonly path: string;
  readonly reading: FileReading;
  /** It is written relative to a Compose file, so it moves with the checkout. */
  readonly isRelative: boolean;
}

/** The conversion reports invalid values, and only those that it needs. */
const quiet = ({ value }: { readonly value: MapValue }): Fields => new Fields(value, new Problems());

function membersOf(top: Fields, section: string): readonly Fields[] {
  const members = quiet(top).fields(section);
  return (members?.names ?? []).flatMap((name) => members?.fields(name) ?? []);
}

/** The single files that may be environment files. */
export function fileUses(top: Fields, services: Iterable<Fields>, variables: Variables): readonly FileUse[] {
  const uses = (fields: Fields, key: string, reading: FileReading): readonly FileUse[] =>
    fields
      .texts(key)
      .map(({ at, text }) => ({ path: hostPath(at, text, variables), reading, isRelative: !/^[/~]/.test(text) }));
  const ofService = (service: Fields): readonly FileUse[] => [
    ...service
      .items('env_file')
      .flatMap((item) => uses(item, 'path', item.text('format') === 'raw' ? 'raw' : 'default')),
    ...service.items('volumes').flatMap((item) => (item.text('type') === 'bind' ? uses(item, 'source', 'mount') : [])),
    ...uses(service, 'label_file', 'other'),
  ];
  return [
    ...[...services].map(quiet).flatMap(ofService),
    ...membersOf(top, 'configs').flatMap((config) => uses(config, 'file', 'mount')),
    ...membersOf(top, 'secrets').flatMap((secret) => uses(secret, 'file', 'secret')),
  ];
}

/** The paths that the services name in `env_file`. */
export function serviceEnvFiles(services: Iterable<Fields>, variables: Variables): readonly string[] {
  const paths = [...services]
    .flatMap((fields) => fields.items('env_file'))
    .flatMap((item) => {
      const path = item.text('path');
      return path === undefined ? [] : hostPath(item.at('path'), path, variables);
    });
  return [...new Set(paths)];
}

/** The variables that are the `environment` of a secret or config. */
export function contentVariables(top: Fields, section: 'configs' | 'secrets'): readonly string[] {
  return membersOf(top, section).flatMap((member) => member.text('environment') ?? []);
}

/** The variables that are named without a `$`. */
export function bareVariables(top: Fields): readonly string[] {
  const pairs = membersOf(top, 'services').flatMap((service) => [
    ...service.pairs('environment'),
    ...(service.fields('build')?.pairs('args') ?? []),
  ]);
  return [
    ...pairs.flatMap(([name, value]) => (value === undefined ? name : [])),
    ...contentVariables(top, 'configs'),
    ...contentVariables(top, 'secrets'),
  ];
}
