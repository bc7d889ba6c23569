import type { Difference } from './replay.ts';

interface Documented {
  readonly what: RegExp;
  readonly request?: RegExp;
  /** Matches Berth's response. */
  readonly berth?: RegExp;
}

const any = /./;

/** Each entry belongs to a row of `docs/reference/kubernetes-differences.md`. */
const documented: readonly Documented[] = [
  // Fields that are rejected.
  { what: /rejects|fields/, berth: /not served by Berth|only namespaced sysctls/ },
  {
    what: /fields/,
    request:
      /Pod\/\S+ add \/spec\/volumes\/\d\/(?:aws|azure|cephfs|cinder|fc|fl|gce|git|gluster|iscsi|photon|portworx|quobyte|rbd|scaleIO|storageos|vsphere)/,
  },
  { what: /values/, request: /Service\/headless/, berth: /^spec\.ipFamil/ },
  { what: /accepts/, request: /Service\/headless add \/spec\/selector/ },
  { what: /warnings/, berth: /objects are stored, but|is not supported yet and has no effect/ },
  // Fields and warnings of later versions.
  {
    what: any,
    request:
      /stopSignal|terminatingReplicas|\/tolerance|nodeAllocatableUpdate|\/errorCode|clusterTrustBundle|\/image \{\}|dataSourceRef\/namespace|StatefulSet\S+ add \S+\/maxUnavailable|preferredHolder|Lease\S+ add \/spec\/strategy/,
  },
  { what: any, request: /ontainers\/\d\/restartPolicy(?: |Rules)|hostnameOverride|fileKeyRef|podCertificate/ },
  { what: /warnings/, berth: /so pods cannot use it all|"PreferClose" is deprecated/ },
  { what: /values/, request: /Autoscaler\//, berth: /^metadata\.generation = \d/ },
  { what: /accepts|fields/, request: /(?:Service\S+ replace \/metadata|Ingress.*\/service)\/name "1"$/ },
  // Accepted with a warning.
  {
    what: /accepts/,
    berth: /apiVersion: Kubernetes rejects|Kubernetes rejects this template|ClassName: is not supported/,
  },
  { what: /fields/, request: /volumeAttributesClassName "A b"/ },
  { what: /warnings/, berth: /Berth lacks the Kubernetes feature/ },
  { what: /fields/, request: /Autoscaler\S+ remove \/spec(?:\/scaleTargetRef)?$/ },
  { what: /accepts/, request: /Autoscaler\/h replace \/spec\/minReplicas 0/ },
  // Rejected at once, although Kubernetes stores it.
  { what: /rejects/, request: /StatefulSet\S+ add \/spec\/template\/spec\/hostname/ },
  {
    what: /rejects|fields/,
    berth: /ports\[0\]\.(?:hostIP|port): Invalid|variables\[1\]\.name: Duplicate/,
    request: /hostIP|EndpointSlice|variables/,
  },
  {
    what: /rejects/,
    request: /^create Service.*[nN]odePort -?\d+$|^update Service.*[nN]odePort -?\d+$/,
    berth: /valid range|between 0 and/,
  },
  // Accepted, although Kubernetes rejects it.
  {
    what: /accepts/,
    request:
      /preemptionPolicy(?: |":)"Never"|config\.mirror|alpha\.kubernetes\.io\/tolerations|pod-deletion-cost":"01|\/reclaimPolicy ""/,
  },
  { what: /accepts|fields/, request: /^update CSINode/ },
  {
    what: /accepts/,
    request:
      /^status Pod\/.*(?:observedGeneration -1|resourceClaimStatuses)|Constraints\/0\/matchLabelKeys\/- |volumeAttributesClassName ""$/,
  },
  // Stored in another form.
  { what: /values/, request: /^create Pod\//, berth: /^status\.conditions\[0\]\.observedGeneration = 1/ },
  { what: /values/, request: /Pod\S+ add \/spec\/resources \{\}/ },
  {
    what: any,
    request: /"010\.0\.0\.1"|spec\.host"|\/reclaimPolicy ""|caBundle ""|deprecatedTopology|podFixed\/cpu "0.0001"/,
  },
  { what: /values/, berth: /(?:Status|Statuses|runtimeHandlers)\[0\]\.name = / },
  { what: /values/, request: /Pod\/placing/, berth: /^spec\.topologySpread\S+\.matchExpressions\S+ = null/ },
  { what: /values/, request: /Node\//, berth: /^spec\.podCIDR/ },
  { what: /values/, request: /Service\/local.*nodePort(?:":| 0)/, berth: /^spec\.\S*[nN]odePort = / },
  { what: /warnings/, request: /^update Pod\/placing.*preference/ },
  { what: /warnings/, berth: /emptyDir\.medium|dataSource: is ignored/ },
  {
    what: /warnings/,
    request:
      /^update (?:Secret\/tls merge \{\}|ConfigMap\S+ add \/metadata\/ownerReferences\/-)|projected\/sources\/1\/downwardAPI\/items$/,
  },
  // Values of the wrong type are reported by the decoder, with their paths.
  { what: /fields|code/, berth: /^400 .*cannot be handled as/ },
  { what: /code/, request: /\/spec\/overhead/, berth: /^403/ },
];

/** The paths in a response such as `422 <spec.a spec.b> …`. */
function pathsOf(answer: string): readonly string[] {
  return /<(.*?)> /.exec(answer)?.[1]?.split(' ') ?? [];
}

export function isDocumented(difference: Difference): boolean {
  const { what, request, berth } = difference;
  return (
    documented.some(
      (entry) => entry.what.test(what) && entry.request?.test(request) !== false && entry.berth?.test(berth) !== false,
    ) ||
    (what === 'fields' && differsInFollowUps(difference))
  );
}

/** Requests with one mistake, for which one server reports a follow-up error or a different path. */
const followUps = [
  /StatefulSet.*volumeClaimTemplates\/0\/(?:metadata|spec\/(?:dataSource|volumeMode))/,
  /Pod\/\S+ add \/spec\/tolerations \[\{\}\]|matchLabelKeys\/- |ports\/0\/containerPort(?: 0)?$/,
  /Service\/\S+ \w+ \/spec\/(?:ports\/(?:-|\d\/protocol)|clusterIP |clusterIPs\/0 )/,
  /PersistentVolume\/\S+ add \/spec\/(?:cephfs|fc|fl\w+|gce\w+|local|scaleIO|storageos) \{\}/,
  /^update (?:EndpointSlice.*addressType|PersistentVolume.*0\/key|PersistentVolumeClaim\/bound.*(?:apiGroup|storage)|VolumeAttachment)/,
  /^update (?:Node\S+ \w+ \/spec$|Event\/f \w+ \/regarding|StatefulSet.*serviceName|Job\/manual.*manualSelector)/,
  /^create DaemonSet\S+ \w+ \/spec(?:\/selector|$)|completionMode "(?:Other)?"|generateName":"A-"/,
  /clientConfig\/service|ValidatingAdmissionPolicy\S+ \w+ \/(?:spec$|metadata|spec\/paramRef\/selector)/,
];

function differsInFollowUps({ request, kubernetes, berth }: Difference): boolean {
  const ours = pathsOf(berth);
  const onlyTheirs = pathsOf(kubernetes).filter((path) => !ours.includes(path));
  // Kubernetes also reports each mount of an invalid volume as not found.
  if (
    onlyTheirs.length === 1 &&
    /\.volume(?:Mounts|Devices)\[0\]\.name$/.test(onlyTheirs[0] ?? '') &&
    request.includes('/spec/volumes/')
  )
    return true;
  return followUps.some((pattern) => pattern.test(request));
}
