import type { FieldErrorList } from '../../errors/field-error-list.ts';
import type { AppArmorProfile, PodSecurityContext, SeccompProfile, SecurityContext } from './security-context.ts';

export function checkSeccompProfile(profile: SeccompProfile, errors: FieldErrorList): void {
  checkLocalProfile(profile, errors);
  if (profile.type !== 'Localhost') return;
  const { localhostProfile: path } = profile;
  if (path === undefined) errors.required('localhostProfile', 'must be set when seccomp type is Localhost');
  else if (path.startsWith('/')) errors.invalid('localhostProfile', path, 'must be a relative path');
  else if (path.split('/').includes('..')) errors.invalid('localhostProfile', path, "must not contain '..'");
}

export function checkAppArmorProfile(profile: AppArmorProfile, errors: FieldErrorList): void {
  checkLocalProfile(profile, errors);
  if (profile.type !== 'Localhost') return;
  const { localhostProfile: name = '' } = profile;
  if (name !== name.trim()) errors.invalid('localhostProfile', name, 'must not be padded with whitespace');
  else if (name === '') errors.required('localhostProfile', 'must be set when AppArmor type is Localhost');
  else if (name.length > 4095) errors.tooLong('localhostProfile', 4095);
}

/** Namespaced sysctls. Any others would affect the whole node. */
const namespacedSysctl = /^(?:net\.|kernel\.(?:shm|msg|sem)|fs\.mqueue\.)/;
const sysctlName = /^(?:[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?[./])*[a-z0-9](?:[-_a-z0-9]*[a-z0-9])?$/;

export function checkPodSecurityContext(context: PodSecurityContext, errors: FieldErrorList): void {
  context.sysctls?.forEach(({ name = '' }, index) => {
    checkSysctlName(`sysctls[${index}].name`, name, errors);
  });
}

function checkSysctlName(field: string, name: string, errors: FieldErrorList): void {
  if (name === '') return;
  if (name.length > 253 || !sysctlName.test(name)) {
    errors.invalid(field, name, "must consist of lower case alphanumeric characters, '-', '_', '.' or '/'");
  } else if (!namespacedSysctl.test(name.replaceAll('/', '.'))) {
    const rule = 'only namespaced sysctls may be set (net.*, kernel.shm*, kernel.msg*, kernel.sem, fs.mqueue.*)';
    errors.forbidden(field, rule);
  }
}

export function checkSecurityContext(context: SecurityContext, errors: FieldErrorList): void {
  if (context.procMount === 'Unmasked') errors.forbidden('procMount', 'the mount Unmasked is not served by Berth yet');
  if (context.allowPrivilegeEscalation !== false) return;
  if (context.privileged === true) {
    const rule = 'cannot set `allowPrivilegeEscalation` to false and `privileged` to true';
    errors.invalid('', context, rule);
  }
  // As in Kubernetes, only this spelling is rejected. The common spelling SYS_ADMIN is allowed.
  if (context.capabilities?.add?.includes('CAP_SYS_ADMIN')) {
    errors.invalid('', context, 'cannot set `allowPrivilegeEscalation` to false and `capabilities.Add` CAP_SYS_ADMIN');
  }
}

function checkLocalProfile(profile: SeccompProfile | AppArmorProfile, errors: FieldErrorList): void {
  if (profile.type !== 'Localhost' && profile.localhostProfile !== undefined) {
    errors.invalid('localhostProfile', profile.localhostProfile, 'can only be set when type is Localhost');
  }
}
