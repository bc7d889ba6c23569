import { type ApiObject, resources } from '@berth/api';
import { defaultEntranceName, middlewareObjectName } from '@berth/api/ingress';
import { type MissingReference, missingReference, type RouteFindings, systemNamespace } from '@berth/controllers';
import { fieldAt, type KindRole, keyOf, kindRole, listAt } from './input-kinds.ts';
import type {
  MigrationInput,
  MigrationReport,
  Note,
  PlacedObject,
  RouterInput,
  RouteVerdict,
} from './migration-report.ts';
import { type ClassUse, MigrationSetup } from './migration-setup.ts';
import { nginxConfigMaps, nginxStreams } from './nginx-settings.ts';
import { defaultClass, objectsOfKind, previousControllers } from './previous-controllers.ts';
import { needsEnableLabel, traefikController } from './traefik-settings.ts';
import { TrialCluster } from './trial-cluster.ts';

/** Each round supplies what the compiler has missed, which can reveal the next reference, such as the port of a Service. */
const roundsMax = 20;
const listedMax = 5;

const idOf = (object: ApiObject): string => `${object.kind} ${keyOf(object)}`;

/** Applies the input to a new cluster in memory, and reports what its admission and route compiler find. */
export async function checkMigration(input: MigrationInput): Promise<MigrationReport> {
  await using cluster = await TrialCluster.open(input.nowMs);
  return await new MigrationCheck(input, cluster).run();
}

class MigrationCheck {
  readonly #input: MigrationInput;
  readonly #cluster: TrialCluster;
  readonly #setup: MigrationSetup;
  /** By `idOf`, for the Ingresses that the converter has made. */
  readonly #routers: ReadonlyMap<string, RouterInput>;
  readonly #rejections = new Map<string, string>();
  readonly #middlewares: ApiObject[] = [];
  readonly #assumptions: string[] = [];
  readonly #notes: Record<'ignored' | 'notChecked' | 'unneeded', Note[]> = {
    ignored: [],
    notChecked: [],
    unneeded: [],
  };

  constructor(input: MigrationInput, cluster: TrialCluster) {
    const { objects, routers, traefik } = input;
    this.#input = input;
    this.#cluster = cluster;
    this.#routers = new Map(
      routers.flatMap((router) => router.ingresses.map((name) => [`Ingress ${router.namespace}/${name}`, router])),
    );
    const ingresses = objectsOfKind(objects, 'Ingress').filter((each) => !this.#routers.has(idOf(each)));
    const uses: ClassUse[] = [...previousControllers(ingresses, objects)].map(([name, controller]) => ({
      name,
      controller,
    }));
    const redirectsAll = routers.some((router) => router.redirectsAll);
    if (routers.length > 0)
      uses.unshift({ name: defaultClass(objects), controller: traefikController(traefik, { redirectsAll }) });
    this.#setup = new MigrationSetup(uses, objects);
    for (const { object, place } of nginxConfigMaps(objects))
      if (!uses.some(({ controller }) => controller?.place === place) && fieldAt(object, 'data'))
        this.#notes.ignored.push({
          place,
          message: `${idOf(object)} has settings of ingress-nginx, but belongs to no class of the input; add its workload and IngressClass`,
        });
  }

  async run(): Promise<MigrationReport> {
    await this.#writeContext();
    for (const { object } of this.#withRole('route')) {
      const rejection = await this.#cluster.write(object);
      if (rejection !== undefined) this.#rejections.set(idOf(object), rejection);
    }
    const findings = new Map((await this.#completedFindings()).map((each) => [idOf(each.object), each]));
    const { objects, routers } = this.#input;
    const own = this.#withRole('route').filter(({ object }) => !this.#routers.has(idOf(object)));
    for (const { differences, name, place } of routers.filter(({ outcome }) => outcome === 'unneeded'))
      this.#notes.unneeded.push({ place, message: `router ${name}: ${differences.join('; ')}` });
    return {
      assumptions: [...this.#assumptions, ...this.#assumedObjects(), ...this.#setup.assumptions],
      common: this.#setup.common,
      setup: [...this.#middlewares.filter(({ kind }) => kind !== resources.secrets.kind), ...this.#setup.objects],
      routes: [
        ...own.map(({ object, place }) => ({
          kind: object.kind ?? '',
          name: keyOf(object),
          place,
          ...this.#verdictOf([idOf(object)], findings, []),
        })),
        ...routers.flatMap((router) => (router.outcome === 'unneeded' ? [] : this.#routerVerdict(router, findings))),
        ...this.#withRole('foreignRoute').map(({ object, place }) => ({
          kind: object.kind ?? '',
          name: keyOf(object),
          place,
          verdict: 'refused' as const,
          differences: [ignoredKind(object)],
        })),
        ...nginxStreams(objects),
      ],
      ...this.#notes,
    };
  }

  #withRole(role: KindRole['role']): readonly PlacedObject[] {
    return this.#input.objects.filter(({ object }) => kindRole(object)?.role === role);
  }

  async #writeContext(): Promise<void> {
    const [cluster, { ignored, notChecked }] = [this.#cluster, this.#notes];
    await this.#provideCertificates();
    const context = this.#withRole('context').filter(({ object }) => !this.#setup.replaces(object));
    // The labels of a namespace must be there before anything creates it without them.
    for (const { object, place } of context.toSorted((a, b) => rankOf(a.object) - rankOf(b.object))) {
      const rejection = await cluster.write(object);
      // A Secret may be encrypted, and the reason can quote its values. Routes report the ones that they miss.
      if (rejection !== undefined && object.kind !== 'Secret' && object.kind !== 'ConfigMap')
        notChecked.push({ place, message: `${idOf(object)}: ${rejection}` });
      if (rejection !== undefined && object.kind === 'Entrance') this.#setup.unprotected.add(keyOf(object));
    }
    for (const object of this.#input.middlewares) await this.#addMiddleware(object, idOf(object));
    for (const { object, place } of this.#withRole('middleware')) {
      const { apiVersion, kind } = resources.routeMiddlewares;
      const { name = '', namespace = '' } = object.metadata;
      const converted = { apiVersion, kind, metadata: { namespace, name }, spec: fieldAt(object, 'spec') };
      if (await this.#addMiddleware(converted, place))
        this.#notes.unneeded.push({ place, message: `${idOf(object)}: the setup has a ${kind} in its place` });
    }
    for (const { object, place } of this.#withRole('foreignSetting')) {
      ignored.push({ place, message: `${idOf(object)}: ${ignoredKind(object)}` });
      // The compiler refuses the routes that a known policy protects.
      await cluster.define(object);
      await cluster.write(object);
    }
    for (const { object, place } of this.#withRole('chart'))
      if (/chart|helm/i.test(JSON.stringify(object)) && /ingress|route|gateway|traefik/i.test(JSON.stringify(object)))
        notChecked.push({
          place,
          message: `${idOf(object)} may create routes or settings; render it, or check the cluster`,
        });
    await this.#writeSetup();
  }

  async #provideCertificates(): Promise<void> {
    const hasCertManager = this.#withRole('certManager').length > 0;
    if (hasCertManager) await this.#cluster.define({ apiVersion: 'cert-manager.io/v1', kind: 'Certificate' });
    await this.#cluster.turnOnAcme();
    this.#assumptions.push(
      'The Berth cluster is new, an administrator applies the objects, and it has the setup below.',
      `Automatic HTTPS is on ("berth network acme")${hasCertManager ? ', and cert-manager is installed' : ''}. Each host that requests a certificate gets it.`,
    );
  }

  async #addMiddleware(object: ApiObject, place: string): Promise<boolean> {
    const isGiven = this.#input.objects.some((each) => idOf(each.object) === idOf(object));
    const rejection = isGiven ? undefined : await this.#cluster.write(object);
    if (rejection !== undefined) {
      const reason = object.kind === 'Secret' ? 'the API rejects it' : rejection;
      this.#notes.ignored.push({ place, message: `middleware ${keyOf(object)} is not converted: ${reason}` });
    } else if (!isGiven) this.#middlewares.push(object);
    return rejection === undefined;
  }

  async #writeSetup(): Promise<void> {
    for (const object of this.#setup.objects) {
      const rejection = await this.#cluster.write(object);
      const message = `${idOf(object)}: ${rejection}`;
      if (rejection !== undefined && !this.#notes.notChecked.some((each) => each.message === message))
        this.#notes.notChecked.push({ place: 'setup', message });
      if (rejection !== undefined && object.kind === 'Entrance') this.#setup.unprotected.add(keyOf(object));
    }
  }

  async #completedFindings(): Promise<readonly RouteFindings[]> {
    const workloads = this.#withRole('workload').map(({ object }) => object);
    const tried = new Set<string>();
    for (let round = 1; ; round++) {
      const { entrances, routes } = await this.#cluster.findings(workloads);
      const messages = routes
        .filter(({ object }) => this.#routers.get(idOf(object))?.outcome !== 'refused')
        .flatMap(({ errors, warnings }) => [...errors, ...warnings]);
      let hasChanged = false;
      for (const missing of [...messages, ...[...entrances.values()].flat()].flatMap(
        (each) => missingReference(each) ?? [],
      )) {
        if (tried.has(JSON.stringify(missing))) continue;
        tried.add(JSON.stringify(missing));
        if (await this.#supply(missing)) hasChanged = true;
      }
      if (!hasChanged || round === roundsMax) return routes;
    }
  }

  /** Resolves to whether the cluster has changed. */
  async #supply(missing: MissingReference): Promise<boolean> {
    if ('name' in missing) return await this.#share(missing);
    if (missing.type === 'service') return !this.#input.hasAllServices && (await this.#cluster.assume(missing));
    const isDefault = this.#setup.objects.some(
      (each) =>
        `${fieldAt(each, 'spec.defaultCertificate.namespace')}/${fieldAt(each, 'spec.defaultCertificate.name')}` ===
        missing.key,
    );
    const secret = await this.#input.readSecret(missing.key);
    if (secret === 'missing' && !isDefault) return false;
    if (typeof secret === 'object' && (await this.#cluster.write(secret)) === undefined) return true;
    return await this.#cluster.assume(missing);
  }

  /** Traefik finds middlewares and containers in all stacks. Berth looks only in the namespaces that an Entrance lists. */
  async #share({ name, type }: Extract<MissingReference, { readonly name: string }>): Promise<boolean> {
    const all = [...this.#input.objects.map(({ object }) => object), ...this.#middlewares];
    const owner = all.find((object) =>
      type === 'authServer' ? object.kind === 'Service' && object.metadata.name === name : defines(object, name),
    )?.metadata.namespace;
    // In Swarm, this is a service of a stack in the input, which has another name in Berth.
    const isRenamed = all.some(
      ({ kind, metadata }) => kind === 'Service' && `${metadata.namespace}-${metadata.name}` === name,
    );
    if (owner === undefined)
      return (
        type === 'authServer' &&
        !isRenamed &&
        (await this.#cluster.assume({ type: 'service', key: `${systemNamespace}/${name}` }))
      );
    const listed = listAt(this.#setup.specOf(defaultEntranceName), 'middlewareNamespaces').map(String);
    const middlewareNamespaces = listed.length > 0 ? listed : [systemNamespace];
    this.#setup.add('Traefik', defaultEntranceName, {
      message: 'its routes use middlewares and authentication servers of other namespaces',
      entrance: { middlewareNamespaces: [...new Set([...middlewareNamespaces, owner])] },
      remedy: 'every namespace can then use these middlewares',
    });
    await this.#writeSetup();
    return true;
  }

  #routerVerdict(router: RouterInput, findings: ReadonlyMap<string, RouteFindings>): RouteVerdict {
    const { differences, ingresses, isEnabled, name, namespace, outcome, place } = router;
    const subject = { kind: 'router', name: namespace === '' ? `${name}@file` : `${namespace}/${name}`, place };
    if (outcome === 'refused') return { ...subject, verdict: 'refused', differences };
    const hidden =
      'Traefik ignores its service, which lacks traefik.enable, but Berth publishes it; set traefik.enable=false';
    const own = isEnabled || !needsEnableLabel(this.#input.traefik) ? differences : [hidden, ...differences];
    return {
      ...subject,
      ...this.#verdictOf(
        ingresses.map((each) => `Ingress ${namespace}/${each}`),
        findings,
        own,
      ),
    };
  }

  #verdictOf(
    ids: readonly string[],
    findings: ReadonlyMap<string, RouteFindings>,
    own: readonly string[],
  ): Pick<RouteVerdict, 'differences' | 'notes' | 'verdict'> {
    const parts = ids.map((id) => {
      const unserved = id.startsWith('Ingress ')
        ? 'its class does not belong to Berth; correct the class'
        : 'none of its parents is a Gateway of the input; add the Gateway, or correct spec.parentRefs';
      return (
        findings.get(id) ?? { entrances: [], errors: [this.#rejections.get(id) ?? unserved], warnings: [], notes: [] }
      );
    });
    const exposed = parts
      .flatMap(({ entrances }) => entrances.filter((name) => this.#setup.unprotected.has(name)))
      .map(
        (name) =>
          `the Entrance ${name} lacks a protection of the previous controller; see the differences for all routes`,
      );
    const errors = parts.flatMap((each) => each.errors);
    const differences = [...new Set([...errors, ...exposed, ...own, ...parts.flatMap((each) => each.warnings)])];
    const isRefused = parts.length > 0 && parts.every((each) => each.errors.length > 0);
    const verdict = isRefused ? 'refused' : differences.length > 0 ? 'differs' : 'same';
    const notes = parts.flatMap((each) => each.notes);
    return { verdict, differences, ...(notes.length > 0 && { notes }) };
  }

  #assumedObjects(): readonly string[] {
    const users = this.#middlewares.filter(({ kind }) => kind === 'Secret').map(keyOf);
    const assumed = ['Service', 'Secret'].flatMap((kind) => {
      const keys = [...this.#cluster.assumed].flatMap((id) =>
        id.startsWith(`${kind} `) ? id.slice(kind.length + 1) : [],
      );
      const more = keys.length > listedMax ? ` and ${keys.length - listedMax} more` : '';
      return keys.length === 0
        ? []
        : `These ${kind}s are not in the input, and exist in Berth: ${keys.slice(0, listedMax).join(', ')}${more}.`;
    });
    const unprinted = `You create these Secrets of the setup, each with the output of htpasswd in the key users: ${users.join(', ')}.`;
    return users.length === 0 ? assumed : [...assumed, unprinted];
  }
}

function rankOf({ kind }: ApiObject): number {
  return kind === 'Namespace' ? 0 : 1;
}

function ignoredKind(object: ApiObject): string {
  return `Berth ignores this kind; ${fieldAt(kindRole(object), 'remedy')}`;
}

/** Whether a reference such as `auth@docker` can mean this object. */
function defines({ kind, metadata: { name = '', namespace } }: ApiObject, reference: string): boolean {
  if (kind !== resources.routeMiddlewares.kind) return false;
  const withoutStack = name.replace(/\.[^.]+(?=\.docker$)/, '');
  return reference === `${namespace}-${name}@kubernetescrd` || middlewareObjectName(reference) === withoutStack;
}
