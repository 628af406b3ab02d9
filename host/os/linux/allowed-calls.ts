/**
 * The system calls that a confined process may make, with their numbers on x86-64. They are those that Node, V8 and glibc
 * were seen to make, and the variants that other versions of glibc use. Any other call fails with ENOSYS, as on an
 * older kernel, so a library that has a fallback uses it: glibc for `clone3`, and libuv for io_uring.
 */

/** A call that is allowed only if one of its arguments, masked, has one of the values. */
export interface RestrictedCall {
  readonly number: number;
  /** The position of the argument, of which the kernel reads only the lower 32 bits. */
  readonly argument: number;
  readonly mask?: number;
  readonly values: readonly number[];
}

export type AllowedCalls = Readonly<Record<string, number | RestrictedCall>>;

/** CLONE_VM, CLONE_FS, CLONE_FILES, CLONE_SIGHAND and CLONE_THREAD. */
const THREAD_FLAGS = 0x0001_0f00;
/** The flags for a thread's semaphores, local storage and ID, in which C libraries and Go differ. */
const THREAD_OPTIONS = 0x017c_0000;
/** The seven CLONE_NEW flags that `clone` accepts. */
const NAMESPACE_FLAGS = 0x7e02_0000;

const ONLY_THREADS = { argument: 0, mask: ~THREAD_OPTIONS, values: [THREAD_FLAGS] };
const NO_NAMESPACES = { argument: 0, mask: NAMESPACE_FLAGS, values: [0] };
/** Waiting, waking and requeueing. The operations with priority inheritance have had kernel exploits. */
const PLAIN_FUTEXES = { argument: 1, mask: 0x7f, values: [0, 1, 3, 4, 5, 9, 10] };
/** TCGETS, which `isatty` sends, FIONREAD, FIONBIO and FIOCLEX. */
const DESCRIPTOR_REQUESTS = { argument: 1, values: [0x5401, 0x541b, 0x5421, 0x5451] };
/** PR_SET_NAME and PR_GET_NAME. */
const THREAD_NAMES = { argument: 0, values: [15, 16] };
/** These add the parent-death signal, the capability sets and `no_new_privs`. */
const PRIVILEGE_OPTIONS = {
  argument: 0,
  values: [...THREAD_NAMES.values, 1, 7, 8, 23, 24, 27, 38, 39, 47],
};
/** AF_UNIX. */
const LOCAL_SOCKETS = { argument: 0, values: [1] };

/** What a sandbox host needs. */
export const HOST_CALLS: AllowedCalls = {
  // Memory. V8 protects its compiled code with protection keys.
  brk: 12,
  madvise: 28,
  mmap: 9,
  mprotect: 10,
  mremap: 25,
  munmap: 11,
  pkey_alloc: 330,
  pkey_free: 331,
  pkey_mprotect: 329,
  // Files, all of which are mounted read-only, and the pipes to the node.
  access: 21,
  close: 3,
  dup: 32,
  dup2: 33,
  dup3: 292,
  faccessat: 269,
  faccessat2: 439,
  fcntl: 72,
  fstat: 5,
  getcwd: 79,
  getdents64: 217,
  getsockname: 51,
  getsockopt: 55,
  lseek: 8,
  lstat: 6,
  newfstatat: 262,
  openat: 257,
  pread64: 17,
  read: 0,
  readlink: 89,
  readlinkat: 267,
  readv: 19,
  stat: 4,
  statx: 332,
  write: 1,
  writev: 20,
  ioctl: { number: 16, ...DESCRIPTOR_REQUESTS },
  // The event loop and the clocks.
  clock_getres: 229,
  clock_gettime: 228,
  clock_nanosleep: 230,
  epoll_create1: 291,
  epoll_ctl: 233,
  epoll_pwait: 281,
  epoll_wait: 232,
  eventfd2: 290,
  gettimeofday: 96,
  nanosleep: 35,
  pipe2: 293,
  poll: 7,
  ppoll: 271,
  time: 201,
  // Threads.
  clone: { number: 56, ...ONLY_THREADS },
  futex: { number: 202, ...PLAIN_FUTEXES },
  prctl: { number: 157, ...THREAD_NAMES },
  arch_prctl: 158,
  exit: 60,
  gettid: 186,
  rseq: 334,
  sched_getaffinity: 204,
  sched_getparam: 143,
  sched_getscheduler: 145,
  sched_yield: 24,
  set_robust_list: 273,
  set_tid_address: 218,
  // Signals, which reach only the processes of the same PID namespace.
  kill: 62,
  restart_syscall: 219,
  rt_sigaction: 13,
  rt_sigprocmask: 14,
  rt_sigreturn: 15,
  sigaltstack: 131,
  tgkill: 234,
  // The process itself.
  capget: 125,
  exit_group: 231,
  getegid: 108,
  geteuid: 107,
  getgid: 104,
  getpid: 39,
  getppid: 110,
  getrandom: 318,
  getrusage: 98,
  getuid: 102,
  prlimit64: 302,
  sysinfo: 99,
  uname: 63,
  // bubblewrap installs the filter before it executes the program, and also in the process that waits for it.
  execve: 59,
  wait4: 61,
};

/** What `setpriv` needs to become `nobody`. The kernel refuses to reverse that, because no capability remains. */
export const USER_CHANGE_CALLS: AllowedCalls = {
  capset: 126,
  getresgid: 120,
  getresuid: 118,
  setgroups: 116,
  setresgid: 119,
  setresuid: 117,
  prctl: { number: 157, ...PRIVILEGE_OPTIONS },
};

/** What a parser needs beyond a host's calls: it writes to its scratch folder, and starts esbuild or `tsc`. */
export const PARSER_CALLS: AllowedCalls = {
  chdir: 80,
  ftruncate: 77,
  mkdir: 83,
  mkdirat: 258,
  pwrite64: 18,
  rmdir: 84,
  symlink: 88,
  symlinkat: 266,
  unlink: 87,
  unlinkat: 263,
  clone: { number: 56, ...NO_NAMESPACES },
  socketpair: { number: 53, ...LOCAL_SOCKETS },
  setsockopt: 54,
  setsid: 112,
  shutdown: 48,
  vfork: 58,
};
