import { type ApiObject, deepEqual, resources } from '@berth/api';
import { defaultEntranceName, type EntranceSpec } from '@berth/api/ingress';
import { controllerName, suggestsInternal } from '@berth/controllers';
import { privateRanges } from './controller-workloads.ts';
import { fieldAt, textsAt } from './input-kinds.ts';
import type { CommonDifference, ControllerDifference, PlacedObject, PreviousController } from './migration-report.ts';
import { defaultClass, defaultClassAnnotation, objectsOfKind } from './previous-controllers.ts';

/** A class whose routes a controller serves today. The empty name is Berth's own class. */
export interface ClassUse {
  readonly name: string;
  readonly controller: PreviousController | undefined;
}

const internalClass: ControllerDifference = {
  message: 'the name of its class suggests that only internal clients reach it',
  entrance: { sourceRanges: privateRanges },
  remedy: 'check these ranges',
  protects: true,
};

/** The Entrances and classes that make Berth behave like the previous controllers. Those of the input stay as they are. */
export class MigrationSetup {
  readonly common: CommonDifference[] = [];
  readonly assumptions: Set<string> = new Set();
  /** The Entrances whose routes lose a protection. */
  readonly unprotected: Set<string> = new Set();
  readonly #classes: ApiObject[] = [];
  readonly #specs = new Map<string, EntranceSpec>();
  readonly #objects: readonly PlacedObject[];

  constructor(uses: readonly ClassUse[], objects: readonly PlacedObject[]) {
    this.#objects = objects;
    const identityOf = ({ controller, name }: ClassUse): string =>
      suggestsInternal(name) ? name : ` ${controller?.name} ${controller?.place}`;
    const groups = [...Map.groupBy(uses, identityOf).values()];
    // The settings of the default Entrance also apply to Gateways, and to classes that are added later.
    const hasOwnClass = uses.some(({ name }) => name === '') || objectsOfKind(objects, 'Gateway').length > 0;
    const main = hasOwnClass ? '' : uses.find(({ name }) => !suggestsInternal(name))?.name;
    for (const group of groups) {
      const { controller, name } = group[0] as ClassUse;
      const usual = group.some((each) => each.name === main) ? defaultEntranceName : entranceName(name);
      const entrance = this.#givenEntrance('IngressClass', name) ?? usual;
      for (const each of new Set(group.map((use) => use.name))) this.#addIngressClass(each, entrance);
      for (const assumption of controller?.assumptions ?? []) this.assumptions.add(assumption);
      const differences = controller?.differences ?? [];
      const isRestricted = differences.some((each) => each.entrance?.sourceRanges !== undefined);
      for (const difference of [...differences, ...(suggestsInternal(name) && !isRestricted ? [internalClass] : [])])
        this.add(controller?.name ?? `IngressClass ${name}`, entrance, difference);
    }
    for (const name of new Set(
      objectsOfKind(objects, 'Gateway').map((each) => `${fieldAt(each, 'spec.gatewayClassName')}`),
    ))
      this.#addGatewayClass(name);
  }

  get objects(): readonly ApiObject[] {
    const { apiVersion, kind } = resources.entrances;
    const entrances = [...this.#specs].map(([name, spec]) => ({ apiVersion, kind, metadata: { name }, spec }));
    return [...entrances, ...this.#classes];
  }

  /** Whether the setup has an object in place of this one. */
  replaces({ kind, metadata }: ApiObject): boolean {
    return this.#classes.some((each) => each.kind === kind && each.metadata.name === metadata.name);
  }

  specOf(entrance: string): EntranceSpec {
    return this.#specs.get(entrance) ?? (fieldAt(this.#given('Entrance', entrance), 'spec') as EntranceSpec) ?? {};
  }

  /** Records a difference, and changes the Entrance unless the input has it. */
  add(
    controller: string,
    entrance: string,
    { entrance: wanted, message, protects, remedy }: ControllerDifference,
  ): void {
    const isGiven = this.#given('Entrance', entrance) !== undefined;
    const spec = this.specOf(entrance);
    const fields = Object.keys(wanted ?? {})
      .map((field) => `spec.${field}`)
      .join(' and ');
    const entries = Object.entries(wanted ?? {}) as [keyof EntranceSpec, unknown][];
    if (isGiven && wanted !== undefined && entries.every(([field, value]) => covers(field, spec[field], value))) return;
    const needsPorts = entrance !== defaultEntranceName && wanted?.trustedProxies !== undefined;
    const isRemoved = wanted !== undefined && !isGiven && !needsPorts;
    if (isRemoved)
      this.#specs.set(entrance, {
        ...spec,
        ...wanted,
        ...(wanted.https && { https: { ...spec.https, ...wanted.https } }),
      });
    else if (protects) this.unprotected.add(entrance);
    const own = isRemoved
      ? `see ${fields} of the Entrance ${entrance}`
      : `${needsPorts && !isGiven ? 'give it an address of its own, and ' : ''}set ${JSON.stringify(wanted)} in the spec of the Entrance ${entrance}`;
    const before = this.common.findIndex((each) => each.entrance === entrance && each.message === message);
    const text = [wanted === undefined ? [] : own, remedy ?? []].flat().join('; ');
    this.common[before < 0 ? this.common.length : before] = { controller, entrance, message, remedy: text, isRemoved };
  }

  #given(kind: string, name: string): ApiObject | undefined {
    return objectsOfKind(this.#objects, kind).find(({ metadata }) => metadata.name === name);
  }

  /** The Entrance of a class that the input has created for Berth. */
  #givenEntrance(kind: string, name: string): string | undefined {
    const spec = fieldAt(this.#given(kind, name || 'berth'), 'spec');
    if ((fieldAt(spec, 'controller') ?? fieldAt(spec, 'controllerName')) !== controllerName) return undefined;
    return `${fieldAt(spec, 'parameters.name') ?? fieldAt(spec, 'parametersRef.name') ?? defaultEntranceName}`;
  }

  #addIngressClass(name: string, entrance: string): void {
    const { apiVersion, kind } = resources.ingressClasses;
    const object = { apiVersion, kind, metadata: { name } };
    if (name === '' || this.#givenEntrance(kind, name) !== undefined || this.replaces(object)) return;
    const isDefault = name === defaultClass(this.#objects);
    const metadata = { name, ...(isDefault && { annotations: { [defaultClassAnnotation]: 'true' } }) };
    const parameters = { apiGroup: resources.entrances.group, kind: resources.entrances.kind, name: entrance };
    const spec = { controller: controllerName, ...(entrance !== defaultEntranceName && { parameters }) };
    if (entrance !== defaultEntranceName && this.#given('Entrance', entrance) === undefined)
      this.#specs.set(entrance, this.specOf(entrance));
    this.#classes.push({ apiVersion, kind, metadata, ...{ spec } });
  }

  #addGatewayClass(name: string): void {
    const kind = 'GatewayClass';
    this.assumptions.add('Each Gateway gets an address of its own, if another one or the Ingresses have its ports.');
    if (name === 'berth' || this.#givenEntrance(kind, name) !== undefined) return;
    const entrance = entranceName(name);
    const parametersRef = { group: resources.entrances.group, kind: resources.entrances.kind, name: entrance };
    const spec = { controllerName, ...(suggestsInternal(name) && { parametersRef }) };
    this.#classes.push({ apiVersion: 'gateway.networking.k8s.io/v1', kind, metadata: { name }, ...{ spec } });
    if (suggestsInternal(name)) this.add(`${kind} ${name}`, entrance, internalClass);
    const parameters = textsAt(this.#given(kind, name), 'spec.parametersRef');
    if (parameters['kind'] !== undefined)
      this.add(`${kind} ${name}`, defaultEntranceName, {
        message: `its parameters are the ${parameters['kind']} ${parameters['name']}, which Berth ignores`,
        remedy: 'name an Entrance with the same settings',
      });
  }
}

function entranceName(className: string): string {
  return className
    .replaceAll(/[^a-z0-9]+/g, '-')
    .slice(0, 63)
    .replace(/-$/, '');
}

/** An administrator chooses the ranges, the certificate and the limits, but each middleware and name must be there. */
function covers(field: keyof EntranceSpec, given: unknown, wanted: unknown): boolean {
  if (field === 'https') return Object.keys(Object(wanted)).every((key) => fieldAt(given, key) === true);
  if (!Array.isArray(wanted)) return given !== undefined;
  if (!Array.isArray(given) || given.length === 0) return false;
  const nameOf = (item: unknown): unknown => fieldAt(item, 'name') ?? item;
  return (
    !field.startsWith('middleware') ||
    wanted.every((item) => given.some((each) => deepEqual(nameOf(each), nameOf(item))))
  );
}
