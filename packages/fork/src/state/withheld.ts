import { type ApiObject, type Kind, localVolumeDriver, namedStorageClass, resources } from '@berth/api';
import type { ExportHeader } from '@berth/control-plane';
import { type Controller, type KindView, nodeMaintenanceController, type Plan, type View } from '@berth/controllers';

/** The objects that the user of a fork may not list. They may exist, so their absence means nothing. */
export class Withheld {
  readonly #visibleIn: ReadonlyMap<string, readonly string[]>;
  readonly #namespaces: readonly string[];

  /** `namespaces` are those that the fork has objects of. */
  constructor(withheld: ExportHeader['withheld'], namespaces: readonly string[]) {
    this.#visibleIn = new Map(Object.entries(withheld));
    this.#namespaces = namespaces;
  }

  /** The resources that are withheld in at least one namespace of the fork, or entirely. */
  get resources(): readonly string[] {
    return [...this.#visibleIn.keys()].filter((resource) => this.has(resource)).sort();
  }

  /** Without a namespace: whether it is withheld in any namespace of the fork. */
  has(resource: string, namespace?: string): boolean {
    const visible = this.#visibleIn.get(resource);
    if (visible === undefined) return false;
    if (namespace !== undefined) return !visible.includes(namespace);
    return visible.length === 0 || this.#namespaces.some((each) => !visible.includes(each));
  }

  /** Whether withheld objects decide where the pods of a claim can run. An export has some of them in a reduced form. */
  hidesVolume(view: Pick<View, 'of'>, namespace: string, claimName: string): boolean {
    const { persistentVolumeClaims: claims, persistentVolumes: volumes, storageClasses: classes } = resources;
    const claim = view.of(claims).get(`${namespace}/${claimName}`);
    if (claim === undefined) return this.has(claims.resource, namespace);
    const { volumeName } = claim.spec ?? {};
    if (volumeName) return this.has(volumes.resource) && view.of(volumes).get(volumeName) === undefined;
    const storageClass = view.of(classes).get(namedStorageClass(claim) ?? '');
    if (storageClass === undefined && this.has(classes.resource)) return true;
    // The claim may get a free volume.
    return storageClass?.provisioner !== localVolumeDriver && this.has(volumes.resource);
  }

  /**
   * Drops each plan that rests on the absence of a withheld object. Otherwise the garbage collector would take a withheld
   * owner for deleted, and other controllers would create what already exists.
   */
  guard(controller: Controller, onDropped: (resource: string) => void): Controller {
    // Every user may plan a drain. The cordons of withheld maintenances are permanent in the fork.
    if (this.#visibleIn.size === 0 || controller.name === nodeMaintenanceController.name) return controller;
    return {
      ...controller,
      reconcile: (view, key, now): Plan => {
        const missed: string[] = [];
        const of = (kind: Kind | string): KindView<ApiObject> => {
          const resource = typeof kind === 'string' ? kind : kind.resource;
          const objects = view.of(resource);
          return this.#visibleIn.has(resource) ? this.#tracked(objects, resource, missed) : objects;
        };
        const plan = controller.reconcile({ ...view, of } as View, key, now);
        const [resource] = missed;
        if (resource === undefined || plan.writes.length === 0) return plan;
        onDropped(resource);
        return { writes: [] };
      },
    };
  }

  #tracked(objects: KindView<ApiObject>, resource: string, missed: string[]): KindView<ApiObject> {
    const read = <T>(namespace: string | undefined, result: T): T => {
      if (this.has(resource, namespace)) missed.push(resource);
      return result;
    };
    return {
      get: (key) => objects.get(key) ?? read(key.includes('/') ? key.split('/')[0] : undefined, undefined),
      list: (namespace) => read(namespace, objects.list(namespace)),
      labelled: (namespace, labels) => read(namespace, objects.labelled(namespace, labels)),
      ownedBy(uid) {
        const owned = objects.ownedBy(uid);
        return owned.length > 0 ? owned : read(undefined, owned);
      },
      groups: (index) => objects.groups(index),
      by: (index, value) => objects.by(index, value),
    };
  }
}
