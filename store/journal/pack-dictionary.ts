/**
 * The Zstandard dictionary of packed events. One append is too short to compress by itself, so this text supplies the
 * names that events repeat, the most frequent last. It is part of data format 6: a changed byte makes stored events unreadable.
 */
const PLACE = '},"format":6,"sequence":1,"stream":"run/run-","streamSequence":1,"type":';
/** Only the first event of a pack has its position. */
const TYPE = '}\t,"type":';
const USAGE =
  '"usage":{"wallMs":1.0,"cpuMs":0,"heapPeakBytes":0,"hostCalls":0,"egressBytes":0,"tokens":0,"outputBytes":0,"logBytes":0}';
const NEXT = '"}\n{"atMs":1800000000000.0,"body":{"';

export const PACK_DICTIONARY: Uint8Array = Buffer.from(
  [
    '"error":{"code":"","message":"","retryable":false,"details":{"reason":"retryInMs":null',
    '"attempt.failed""step.failed""step.paused""wait":{"kind":"time","untilMs":"run.parked"',
    '"wakeAtMs":null"run.resumed""run.signalled""workflow.waiting""signals":["idempotency":{"key":"',
    '"body":"KLUv/W","format":6,"sequence":1,"stream":"trace/","streamSequence":1,"type":"trace.spans"}\n',
    '{"atMs":1800000000000.0,"body":null,"format":6,"sequence":1,"stream":"trace/","streamSequence":1,',
    '"type":"trace.ended"}',
    '"action":"api.call","resource":{"type":"Operation","id":"createRun"},"attributes":{"key":"","role":"runner"',
    `${NEXT}decision":"","allowed":true,"risk":"low","determining":["skein.tools"],`,
    '"reasons":["skein.tools permits it"],"policyHash":"","request":{"principal":{"name":"default/",',
    '"version":"1.0.0","contentHash":"","tenant":"default"},"action":"tool.call","resource":{"type":"Tool","id":""},',
    '"attributes":{}},"correlationId":"","count":1},"format":6,"sequence":1,"stream":"audit","streamSequence":1,',
    `"type":"policy.permitted${NEXT}runId":"run-","correlationId":"","node":"n-","tenant":"default","plan":"",`,
    '"steps":1,"budget":{},"labels":{"skein/id":"","skein/key":"","skein/request":"","skein/deployment":"@"},',
    '"skills":[""],"definition":{"value":{"plan":{"plan":"","steps":[{"id":"workflow","skill":"","input":"$',
    '{input}"}],"labels":{"skein/id":"terms":{"grants":{"log":true,"kv":true,"random":true,"clock":true},',
    '"ceilings":[{"name":"tenant default"}]},"folder":"/","skills":{"":{"hash":"","bytes":1}},"workflow":"",',
    '"input":{"}},"packages":[{"hash":"}],"context":{"correlationId":"","spanId":"","sampled":true},',
    `"isWorkflow":true,"behaviour":{"engine":2,"runtime":3},"nonce":""${PLACE}"run.started`,
    `${NEXT}outcome":{"ok":true,"value":{"value":{"},"runId":"run-","correlationId":"","attempts":1,${USAGE},`,
    `"elapsedMs":1.0},"codeCpuMs":0.${TYPE}"run.completed`,
    `${NEXT}step":"-1","call":0,"attempt":1,"skill":"","version":"1.0.0","thread":"replica/","outputHash":"",`,
    `${USAGE},"output":{"value":{"},"atMs":1800000000000.0${PLACE}"attempt.succeeded`,
    `${NEXT}step":"-1","elapsedMs":1.0,"atMs":1800000000000.0${TYPE}"step.succeeded`,
    `${NEXT}inputs":1,"nowMs":1800000000000,"atMs":1800000000000.0${TYPE}"workflow.activated`,
    `${NEXT}step":"-1","calls":1,"command":{"via":"tool","target":"","digest":"","stored":{"value":{"kind":"call",`,
    `"target":"","input":{"},"options":{}}},"at":".ts:1:1","line":"await ctx.call('"}${TYPE}"step.started`,
    `${NEXT}step":"-1","call":0,"attempt":1,"startWallMs":1800000000000,"codeCpuMs":0.${TYPE}"attempt.started`,
    `${NEXT}step":"-1","call":0,"attempt":1,"delivery":{"id":"","replica":"@"}${TYPE}"attempt.reached"}`,
  ].join(''),
);
