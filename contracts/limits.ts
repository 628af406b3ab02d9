/**
 * Every limit in Skein, with its unit in the name and the reason for its value. Reaching a limit
 * gives a named error.
 */
const KIB = 1024;
const MIB = 1024 * KIB;

/** The default limits on everything that could grow. */
export const LIMITS = {
  /** Messages in one mailbox. This absorbs a burst, yet a stuck actor is noticed soon. */
  mailboxCapacity: 1_000,
  /** Sends that the `block-sender` policy holds for one mailbox. Further sends are rejected. */
  blockedSends: 1_000,
  stashCapacity: 100,
  /** Dead letters kept for listing. The oldest are evicted, but still counted. */
  deadLetters: 1_000,
  /** Messages that one actor may process before the next actor runs. */
  turnMessages: 64,
  /** How long the dispatcher may hold the event loop before it yields. */
  drainMs: 5,
  /** Failures that a supervisor keeps for its report. */
  failureReports: 50,
  pathDepth: 32,
  askTimeoutMs: 5_000,
  pendingAsks: 100_000,

  /** Envelopes that are batched into one frame between threads. */
  frameEnvelopes: 64,
  frameBytes: 64 * KIB,
  /**
   * Bytes queued for a slow thread, in addition to its ring buffer. Further messages are rejected.
   */
  linkBacklogBytes: 4 * MIB,
  /** The size of one message between threads. Larger data must be chunked. */
  messageBytes: 64 * MIB,

  /** The size of one message to another node, and of the frame that carries it. */
  peerMessageBytes: 1 * MIB + 4 * KIB,
  peerFrameBytes: 2 * MIB,
  /**
   * The size of a value that travels to another node in chunks, as JSON. It is well above
   * `messageBytes`, which bounds the same value within a node.
   */
  transferBytes: 256 * MIB,
  /**
   * Frames to other nodes are split into packets well below the default NATS payload limit of 1
   * MiB.
   */
  packetBytes: 256 * KIB,
  clusterNodes: 10_000,
  /** Unacknowledged bytes in flight to one thread of another node. */
  peerWindowBytes: 4 * MIB,
  peerConnectMs: 5_000,
  /** A node that is silent for this long is considered lost. */
  peerSilentMs: 30_000,
  /** Sessions that other nodes may open with one thread. */
  peerSessions: 10_000,
  /**
   * Remote nodes and threads whose key and latest hellos a thread caches. The least recently seen
   * is evicted.
   */
  peerKeys: 10_000,
  /** A hello holds two keys, two names and an offer of direct links, which take less than 1 KiB. */
  helloBytes: 2 * KIB,
  /**
   * Hello signatures that a thread verifies, at about 100 µs each: the rate, the burst, and the
   * rate per authenticated sender.
   */
  hellosPerSecond: 1_000,
  /** A burst takes less than 15 ms. A rejected sender retries with backoff. */
  hellosAtOnce: 100,
  hellosPerSecondOfOne: 50,
  /**
   * Limits on data from other nodes: nesting depth, keys per map, items per list and bytes per key.
   */
  foreignDepth: 32,
  foreignKeys: 1_000,
  foreignItems: 100_000,
  foreignKeyBytes: 256,

  /** A thread whose event loop is blocked for this long is considered hung. */
  threadHangMs: 10_000,
  threadHeapMiB: 512,
  /** The smallest memory budget for a node's sandbox hosts. */
  hostMemoryMiBMin: 256,
  threadStartMs: 60_000,

  skillCpuMs: 250,
  /**
   * Concurrent calls of a skill in one sandbox host. One computes while the others wait for host
   * calls.
   */
  callsOfOneHost: 100,
  skillWallMs: 30_000,
  skillMemoryMiB: 64,
  skillInputBytes: 1 * MIB,
  skillOutputBytes: 1 * MIB,
  skillOutputDepth: 64,
  /**
   * Objects and arrays in one output or request. Each takes about 64 bytes of memory, so these fill
   * half of a thread's heap. Other values are limited only by the size of the JSON.
   */
  skillOutputNodes: 4 * MIB,
  skillLogBytes: 256 * KIB,
  skillHostCalls: 1_000,
  skillHostCallsInFlight: 64,
  /** This is also the burst size, because the token bucket holds one second's worth. */
  skillHostCallsPerSecond: 1_000,
  hostCallArgumentBytes: 1 * MIB,
  hostCallResultBytes: 1 * MIB,
  /** One HTTP body. This holds a streamed answer of 30,000 tokens, or 1,000 embeddings in base64. */
  fetchBytes: 8 * MIB,
  /** In base64, this fits a message between threads and an append to the journal. */
  fetchBytesMax: 40 * MIB,
  fetchMs: 600_000,
  fetchMsMax: 3_600_000,
  /** The default `cpuMs` of code that requests HTTP. An SDK parses a whole streamed answer at once. */
  fetchCpuMs: 10_000,
  /** The default `wallMs` of such code. It ends before its attempt does, whose error is less informative. */
  fetchWallMs: 590_000,
  /** Its default `memoryMiB`. Passing on a body of the default size takes about half of this. */
  fetchMemoryMiB: 128,
  /**
   * Limits on a run's workspace: bytes per read, total bytes, and the number of files and folders.
   */
  fileBytes: 10 * MIB,
  workspaceBytes: 64 * MIB,
  workspaceFiles: 1_000,
  /**
   * Workspaces per node, and how long an idle one is kept if the end of its run was never reported.
   */
  workspaces: 1_000,
  workspaceIdleMs: 3_600_000,
  filePathLength: 4_096,
  folderDepth: 64,
  /** Named secrets in one file, and in a cluster's configuration. */
  secrets: 1_000,
  /** The default rate limit of one channel or model. */
  serviceCallsPerMinute: 60,
  noteSubjectLength: 200,
  noteTextLength: 1_000_000,
  /** Slack truncates a longer text. */
  chatTextLength: 40_000,
  /** Addresses in each of `to`, `cc` and `bcc`. */
  mailRecipients: 100,
  mailAttachments: 100,
  /** Messages in flight that a node's skills sent to actors with tell. */
  actorTells: 1_000,
  /** Bytes per call for randomness. */
  randomBytes: 64 * KIB,
  /** The maximums that a manifest may request. Larger work must be split. */
  skillCpuMsMax: 60_000,
  skillWallMsMax: 600_000,
  skillMemoryMiBMax: 1_024,
  /** The largest output, and the largest chunk of a file. */
  skillIoBytesMax: 32 * MIB,
  /** As base64, this holds a file of 50 MB that does not compress. */
  skillInputBytesMax: 64 * MIB,
  /** A file that `forEach` passes compressed. Text of this size usually shrinks to fit an input. */
  compressedFileBytes: 64 * MIB,
  skillLogBytesMax: 4 * MIB,
  skillHostCallsMax: 100_000,
  skillSourceBytes: 20 * MIB,
  manifestBytes: 256 * KIB,
  /**
   * A package file holds the source and the bill of materials as base64 JSON, so it is about 1.5
   * times their size.
   */
  packageBytes: 32 * MIB,
  /** One version of a deployment as it is uploaded, and its bundles without compression. */
  deploymentBytes: 8 * MIB,
  deploymentSourceBytes: 64 * MIB,
  /** The source files that a node builds, and the limits of that build. */
  deploymentTextBytes: 2 * MIB,
  sourceBuildMs: 60_000,
  sourceBuildMiB: 1_536,
  deploymentWorkflows: 200,
  deploymentActors: 20,
  /** The tenants that are managed at run time, and the parts of the record of each. */
  tenants: 50_000,
  tenantSettingsBytes: 8 * KIB,
  tenantKindBytes: 4 * KIB,
  tenantKeyBytes: 11 * KIB,
  tenantSecretBytes: 40 * KIB,
  /** The stored versions of all deployments of one tenant. */
  tenantDeploymentBytes: 64 * MIB,
  /** The actor kinds of all tenants' deployments. The rest of `virtualKinds` is the operator's. */
  deployedActorKinds: 60,
  /** Of those, the kinds that only one tenant has, in any of its stored versions. */
  tenantActorKinds: 30,
  packageSignatures: 16,
  /** Keys in trusted-signers.yaml. */
  trustedSigners: 1_000,

  planBytes: 1 * MIB,
  planSteps: 1_000,
  /** The total of all `${…}` references and `needs` entries in a plan. */
  planReferences: 10_000,
  /** Calls that one `forEach` step may fan out to. */
  fanOut: 10_000,
  /** Concurrent calls of one step. */
  fanOutInFlight: 8,
  /** Tools per step, tool-call rounds per step, and tool calls per round. */
  tools: 64,
  turns: 100,
  callsOfTurn: 32,
  /** The time in which a guard must decide. */
  guardMs: 60_000,
  /** The tools in one request to a model, and the tool calls in one of its messages, as in OpenAI's API. */
  modelTools: 128,
  runWallMs: 600_000,
  /** The commands and signals in the history of one workflow run, and the size of its inputs as JSON. */
  workflowEvents: 50_000,
  workflowHistoryBytes: 256 * MIB,
  /** The input of a workflow run, one result or one signal, as JSON. */
  workflowInputBytes: 2 * MIB,
  /** One item of a run's stream, and all items of one run, as JSON. */
  streamItemBytes: MIB,
  streamBytes: 256 * MIB,
  /** Calls that one workflow run executes at once. Further calls wait for their turn. */
  workflowCallsInFlight: 64,
  /** The active time of a workflow run. */
  workflowWallMs: 365 * 86_400_000,
  /** Levels of child workflows. */
  workflowDepth: 32,
  /** The CPU time of a workflow's own code between two waits, and its memory. */
  workflowCpuMs: 1_000,
  workflowMemoryMiB: 128,
  retryAttempts: 10,
  verifyReplicas: 9,
  /** The examples of one evolution, and the size of their file. */
  examples: 100_000,
  examplesBytes: 256 * MIB,
  /** Runs that execute code or write events at the same time. A run that waits for a call does not count. */
  concurrentRuns: 500,
  /** Runs in memory, including those that wait for a call. */
  activeRuns: 20_000,
  /** Runs that wait for their turn. One tenant may use half. */
  queuedRuns: 200_000,
  /** The total in-memory size of the requests whose runs have not started or been queued yet. */
  givenBytes: 512 * MIB,
  /** Signals to one run of a plan that no step has consumed yet. */
  untakenSignals: 100,
  /** This many active runs saturate a node's CPUs, so they count as a load of 1. */
  busyRuns: 64,
  /**
   * Calls that wait for a slot. This is twice what all runs of a node can have in flight, because
   * one tenant may use only half.
   */
  waitingCalls: 8_000,
  /** Concurrent calls that a node executes for other nodes. Further offers are rejected. */
  delegatedTasks: 64,
  /** The total size of those calls' requests and unread results, above which further calls are rejected. */
  delegatedBytes: 512 * MIB,
  /** Skills that a node advertises to other nodes. */
  delegatedSkills: 1_000,

  spansPerTrace: 5_000,
  traces: 200,
  kvValueBytes: 64 * KIB,
  kvKeyBytes: 512,
  kvKeysPerTenant: 10_000,
  /** Facts in one agent's memory. Searching this many blocks the node for a few milliseconds. */
  memoryFacts: 20_000,
  /** One fact, or one passage of a document. */
  memoryTextLength: 8_000,
  /** Passages in one index. Every node that searches it holds them in memory. */
  indexPassages: 250_000,
  /** A vector that a caller supplies is stored with its passage, in one value of the shared state. */
  vectorDimensions: 4_096,
  /** The metadata of a document as JSON, which is stored with each of its passages. */
  documentMetadataBytes: 8 * KIB,
  /** In the shared state, a key becomes a NATS subject and a value becomes one message. */
  stateKeyLength: 256,
  stateValueBytes: 68 * KIB,
  /** The size of one bucket on the server's disk. Further writes are rejected. */
  stateBytes: 256 * MIB,
  /** The size of the large buckets: skills' key-value data and agents' memories. */
  largeStateBytes: 1_024 * MIB,
  stateTimeoutMs: 2_000,
  /** One record of a replicated log. It is smaller on a NATS server with a lower `max_payload`. */
  logRecordBytes: 512 * KIB,
  /** The default size of the stream that holds the retained runs of a cluster. */
  clusterStorageBytes: 10_240 * MIB,
  /** The number of partitions of a new cluster. */
  partitions: 64,
  /** The total size of a cluster's published packages on the server's disk. */
  objectBytes: 1024 * MIB,
  /** A run's value of at least this size moves to the blob store, if one is configured. */
  movedValueBytes: 64 * KIB,
  /** The payload of a published event. */
  eventPayloadBytes: MIB,
  /** How long after its acceptance an event can reach a run that only then starts to wait for it. */
  recentEventMs: 3_600_000,
  /** The events that a tenant keeps for such runs. Beyond this number or `recentEventBytes`, the oldest are dropped. */
  recentEvents: 10_000,
  recentEventBytes: 8 * MIB,
  /** The different sets of paths in `match` with which the runs of a tenant wait for one event name. */
  eventMatchShapes: 32,
  /** The open waits of a tenant's runs for events. They must leave a part of `tenantTriggerBytes` for the events that end them. */
  tenantEventWaits: 150_000,
  /** The events of workflows and actors in one chain, where each is caused by the one before. */
  eventChain: 100,
  /** The body of a webhook request. GitHub sends up to 25 MB. */
  webhookBodyBytes: 25 * MIB,
  /** The recent deliveries that a webhook keeps. Half of them are those that started nothing. */
  webhookDeliveries: 40,
  /** A schedule that a tenant sets, with its input. */
  scheduleBytes: 32 * KIB,
  /** The default of a tenant's limit `schedules`. */
  tenantSchedules: 10_000,
  tenantWebhooks: 100,
  /** All schedules of a tenant, and separately its waiting events with the waits for events. Each must fit `actorStorageBytes`. */
  tenantTriggerBytes: 90 * MIB,
  /** Virtual actor types per node. Each has its own partitions. */
  virtualKinds: 100,
  /** Messages per actor type that wait on a node while their partitions are loaded. */
  virtualWaiting: 10_000,
  /** The state of a virtual actor, as JSON. Each turn serialises all of it. */
  actorStateBytes: 64 * KIB,
  /** The key-value storage and the reminders of one virtual actor. */
  actorStorageBytes: 100 * MIB,
  actorStorageKeyBytes: KIB,
  /** The storage reads that a sandboxed turn requests at once. */
  actorReadBatch: 500,
  /** The identity of a caller, as JSON. A token carries it, and must fit into a request's headers. */
  actorIdentityBytes: 4 * KIB,
  /** One stored value, or the payload of a reminder, event or durable message. */
  actorValueBytes: 2 * MIB,
  /** What one turn of a virtual actor may write, or read with one `range`. */
  actorTurnBytes: 32 * MIB,
  /** How many events of an actor are kept for subscribers, and for how long. */
  actorEvents: 10_000,
  /** The most actors in one page of `skein actors ls KIND` or the HTTP API. */
  actorsPerPage: 500,
  actorEventsMs: 86_400_000,
  /** A durable actor remembers its idempotency keys this long, and this many whatever their age. */
  actorReceiptsMs: 86_400_000,
  actorReceipts: 256,
  /** How long it remembers a key that the client has generated. A call's timeout is at most 10 minutes. */
  actorTransientReceiptsMs: 900_000,
  /** The largest reply that is stored with a key. */
  actorReplyBytes: 128 * KIB,
  /** A longer turn ends the virtual actor's activation, because it blocks every other message. */
  virtualTurnMs: 30_000,
  /** How long a virtual actor may drain its mailbox before it is handed over to another node. */
  virtualDrainMs: 5_000,
  journalEventBytes: 1 * MIB,
  httpBodyBytes: 48 * MIB,

  /** Nodes under one group supervisor. Each is a process of about 100 MiB. */
  groupNodes: 100,
  /** A group's node that is silent for this long is considered unresponsive and gets no work. */
  nodeSilentMs: 3_000,
  /** A group's node that is silent for this long is killed and restarted. */
  nodeHangMs: 30_000,
  /** A node's labels are sent with every heartbeat. */
  nodeLabels: 32,
  nodeLabelLength: 64,
  /** Runs that a group queues while none of its nodes is ready. */
  groupWaitingRuns: 1_000,
  /** Reports of operator commands that a data directory keeps. */
  operatorReports: 200,
} as const;
