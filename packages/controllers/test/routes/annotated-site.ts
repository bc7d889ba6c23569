import { RouteCluster } from './route-cluster.ts';

export type Annotations = Readonly<Record<string, string>>;

export function nginx(annotations: Annotations): Annotations {
  return Object.fromEntries(
    Object.entries(annotations).map(([name, value]) => [`nginx.ingress.kubernetes.io/${name}`, value]),
  );
}

interface IngressDetails {
  readonly host?: string;
  readonly pathType?: string;
  readonly service?: string;
  readonly tls?: readonly object[];
}

/** The namespace `shop`, with the objects that the examples of annotations name. The password of alice is `password`. */
export class AnnotatedSite extends RouteCluster {
  constructor() {
    super();
    this.addServices('shop/web', 'shop/admin', 'shop/auth');
    this.add('Secret', 'shop/users', { data: { auth: btoa('alice:{SHA}W6ph5Mm5Pz8GgiULbPgzG37mj9g=\n') } });
    this.add('ConfigMap', 'shop/headers', { data: { 'X-Team': 'shop' } });
  }

  addIngress(name: string, path: string, annotations: Annotations = {}, details: IngressDetails = {}): this {
    const { host = 'shop.test', pathType = 'ImplementationSpecific', service = name, tls } = details;
    const paths = [{ path, pathType, backend: { service: { name: service, port: { number: 80 } } } }];
    this.add('Ingress', `shop/${name}`, {
      metadata: { annotations },
      spec: { rules: [{ host, http: { paths } }], tls },
    });
    return this;
  }

  stateOf(name: string): string | undefined {
    return this.at('ingresses.networking.k8s.io', `shop/${name}`).metadata.annotations?.['berth.dev/ingress-status'];
  }

  outcomes(...paths: readonly string[]): readonly (string | number)[] {
    return paths.map((path) => this.request(`http://shop.test${path}`));
  }
}
