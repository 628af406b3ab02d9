/** The part of the benchmarks page that describes how `dev/bench/runs` measures. */
export const RUNS_METHOD = `### Method

In each round, every system starts in new processes on an empty data directory. Once it accepts runs, the client keeps 32 in
flight for 20 s and checks every output. The first 8 s give the throughput after a start. The last 8 s give the warm throughput,
the p99, and the CPU time of all processes, including the client. A run that crosses the edge of an interval counts in
proportion. The client then sends one run at a time, and the p50 is that of 3 s after a warm-up of 1 s. With \`--packed\`, Skein
is the output of \`npm pack\`, installed in a temporary project. Otherwise it is the checkout's bundle.

Every system has one copy of its data, and syncs the result of a step to disk before the next step starts. Settings that are not
listed have their defaults.

| System | A run | How the client starts it | What is synced |
| --- | --- | --- | --- |
| Skein | a plan of three \`hello\` steps | \`node.execute\` with the plan's text, on a node in the client's process; \`SkeinClient.run\` with an API key in the rows "over HTTP" | the journal's SQLite write-ahead log, with \`fdatasync\`, once for each batch of commits |
| Restate | a service handler with three \`ctx.run\` closures | a POST to the server's ingress | the RocksDB write-ahead log of its log store, with \`fdatasync\`, once for each batch |
| Temporal | a workflow with three activities | \`client.workflow.execute\`, by gRPC | the development server's SQLite write-ahead log, with \`fsync\`, on every commit (\`journal_mode=WAL\`, \`synchronous=FULL\`) |
| DBOS | a workflow with three \`DBOS.runStep\` closures | a function call in the client's process | PostgreSQL's write-ahead log, with \`fdatasync\`, before a commit returns (\`fsync\` and \`synchronous_commit\` on) |

The rows that begin with a workload and a colon count whole runs. A deployed workflow passes its input through three tool calls, and Restate's
handler through three closures. No two values are equal, a row has about 90 bytes of JSON, and the rows differ only in their IDs, so they
compress well. With zod, both check the input against a schema. Memory is the PSS of all processes, including the client. On three nodes, an
application connects by HTTP to \`skein up --nodes 3\` with three NATS servers, or the client calls one of three Restate servers. A write then
reaches two of them, and all processes share the machine's cores. Restate does the same work for the rows that differ only in how
Skein is used, so those rows may share its samples.

In the rows "connected", an application starts a workflow of three tool calls with \`skein/app\` and awaits its result. It connects to
\`skein up\` on the same machine, and its baseline has \`dataDir\` instead. Both use the packed package, and start their runs by HTTP.

In the rows "streams", connected tools emit 10,000 items a second, and each run has a reader by server-sent events. The delay is from
\`ctx.emit\` to the reader, and includes the commit. The baseline is the delay from a call of an actor to the reader of its event, on an
idle node. The application, the gateway and the node share the machine's cores.

The baselines execute their steps in the client's process. Temporal's development server is not built for throughput, so its
figures do not describe a production deployment. All servers listen on loopback only, with telemetry off. Restate has no setting
for its update check, so it runs in a network namespace where bubblewrap is installed.`;
