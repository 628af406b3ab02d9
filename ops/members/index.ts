/** Administers the members and the join secret of a cluster. */
export { admissionOf, type ClusterAccess, withClusterAccess } from './cluster-access.ts';
export { type ClusterMember, listMembers, removeMembers } from './members.ts';
