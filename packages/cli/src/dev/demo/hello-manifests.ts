/** The name and tag of the demo image, which is built from local files. */
export const helloImage = 'berth.dev/hello:1';
export const helloNodePort = 30_080;

const deploymentsPath = '/apis/apps/v1/namespaces/default/deployments';
export const helloDeploymentPath: string = `${deploymentsPath}/hello`;

const labels = { app: 'hello' };

/** The demo application as a user would write it. */
export const helloManifests: readonly { readonly path: string; readonly object: unknown }[] = [
  {
    path: deploymentsPath,
    object: {
      apiVersion: 'apps/v1',
      kind: 'Deployment',
      metadata: { name: 'hello', labels },
      spec: {
        replicas: 4,
        selector: { matchLabels: labels },
        template: {
          metadata: { labels },
          spec: {
            containers: [
              {
                name: 'web',
                image: helloImage,
                imagePullPolicy: 'Never',
                ports: [{ name: 'http', containerPort: 8080 }],
                env: ['POD_NAME:metadata.name', 'NODE_NAME:spec.nodeName', 'POD_IP:status.podIP'].map((pair) => {
                  const [name, fieldPath] = pair.split(':');
                  return { name, valueFrom: { fieldRef: { fieldPath } } };
                }),
                readinessProbe: { httpGet: { path: '/healthz', port: 'http' }, periodSeconds: 1 },
                resources: { requests: { cpu: '20m', memory: '48Mi' }, limits: { memory: '256Mi' } },
              },
            ],
          },
        },
      },
    },
  },
  {
    path: '/api/v1/namespaces/default/services',
    object: {
      apiVersion: 'v1',
      kind: 'Service',
      metadata: { name: 'hello', labels },
      spec: {
        type: 'NodePort',
        selector: labels,
        ports: [{ name: 'http', port: 80, targetPort: 'http', nodePort: helloNodePort }],
      },
    },
  },
  {
    path: '/apis/networking.k8s.io/v1/namespaces/default/ingresses',
    object: {
      apiVersion: 'networking.k8s.io/v1',
      kind: 'Ingress',
      metadata: { name: 'hello', labels },
      // As a default backend, it yields to every rule of another Ingress.
      spec: { ingressClassName: 'berth', defaultBackend: { service: { name: 'hello', port: { name: 'http' } } } },
    },
  },
];
