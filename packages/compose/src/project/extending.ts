import { type ComposeValue, type MapValue, mapValue, type Origin } from '../document/compose-value.ts';
import { Fields } from '../document/fields.ts';
import { dirName, hostPath } from '../syntax/file-path.ts';
import { mergedMaps } from './merging.ts';
import { type ReadingContext, readComposeFile } from './project-files.ts';

/** The maximum length of an `extends` chain. */
const chainMax = 50;

interface Reference {
  readonly file: string;
  readonly service: string;
}

interface ExtendingContext extends ReadingContext {
  /** By path, the services of the other files that have been read. */
  readonly read: Map<string, MapValue>;
}

/** Resolves `extends` for every service. The base service may be in this file, an included file or another file. */
export function withExtensions(file: MapValue, name: string, context: ReadingContext, included: MapValue): MapValue {
  const services = file.entries.get('services');
  if (services?.kind !== 'map') return file;
  const outer = included.entries.get('services');
  const known = outer?.kind === 'map' ? mergedMaps(outer, services) : services;
  const extending = { ...context, read: new Map() };
  const extended = [...services.entries].map(([service, value]): [string, ComposeValue] => [
    service,
    value.kind === 'map' ? resolveExtends(value, known, [{ file: name, service }], extending) : value,
  ]);
  return { ...file, entries: new Map([...file.entries, ['services', mapValue(services.at, extended)]]) };
}

function resolveExtends(
  service: MapValue,
  services: MapValue,
  chain: readonly Reference[],
  context: ExtendingContext,
): MapValue {
  const { problems } = context;
  const wanted = new Fields(service, problems).fields('extends');
  if (wanted === undefined) return service;
  const own: MapValue = { ...service, entries: new Map([...service.entries].filter(([key]) => key !== 'extends')) };
  const name = wanted.text('service');
  const path = wanted.text('file');
  const here = chain.at(-1)?.file ?? '';
  if (name === undefined) {
    problems.error(wanted.value.at, 'expected a service name');
    return own;
  }
  const file = path === undefined ? here : hostPath(wanted.at('file'), path, context.variables);
  if (chain.length > chainMax || chain.some((each) => each.file === file && each.service === name)) {
    const names = [...chain.map((each) => each.service), name].join(' → ');
    problems.error(wanted.value.at, `services extend each other in a cycle: ${names}`);
    return own;
  }
  const others = file === here ? services : (context.read.get(file) ?? servicesOf(file, wanted.at('file'), context));
  if (file !== here && others !== undefined) context.read.set(file, others);
  const base = others?.entries.get(name);
  if (base?.kind !== 'map') {
    if (others !== undefined) problems.error(wanted.at('service'), `${file} has no service ${JSON.stringify(name)}`);
    return own;
  }
  return mergedMaps(resolveExtends(base, others ?? services, [...chain, { file, service: name }], context), own);
}

/** Undefined if the file cannot be read or parsed. */
function servicesOf(path: string, asked: Origin, context: ReadingContext): MapValue | undefined {
  const file = readComposeFile(path, dirName(path), context, asked);
  const services = file?.entries.get('services');
  return services?.kind === 'map' ? services : file === undefined ? undefined : mapValue(asked, []);
}
