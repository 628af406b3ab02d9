/** Administers the members, the join secret and the data key of a cluster. */
export { admissionOf, type ClusterAccess, withClusterAccess } from './cluster-access.ts';
export { type DataKeyStatus, dataKeyStatus, startKeyRotation } from './data-key.ts';
export { type ClusterMember, listMembers, removeMembers } from './members.ts';
