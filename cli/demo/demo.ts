/**
 * `skein demo` (`npm start`): starts a node, runs a plan against a flaky price feed, prints the
 * trace and keeps the node running.
 */
import { startControlServer } from '../../api/index.ts';
import { realPorts } from '../../host/index.ts';
import type { EffectSettings, SkeinNode } from '../../runtime/index.ts';
import { freePort, startGatewayProcess } from '../gateway/gateway-process.ts';
import { showTrace } from '../observe/trace.ts';
import { progressPrinter } from '../runs/progress.ts';
import { startLocalNode } from '../shared/local-node.ts';
import { green, printJson, printLine, reportError } from '../shared/output.ts';
import { usageText } from '../shared/usage-text.ts';
import { clusterDemo } from './cluster-demo.ts';
import { consoleKeyOf, HTTP_PORT } from './console-access.ts';
import type { DemoOptions } from './demo-options.ts';
import { startPriceFeed } from './price-feed.ts';
import { commentedPlan } from './price-plan.ts';
import { SAMPLE_MODEL, SAMPLE_PRICE, startSampleModel } from './sample-model.ts';
import { SAMPLE_CHANNEL, startSampleWebhook } from './sample-webhook.ts';

export async function demoCommand(options: DemoOptions): Promise<number> {
  if (options.network) return (await import('./network/network-demo.ts')).networkDemo(options);
  if (options.nodes > 1) return clusterDemo(options);
  const [model, webhook] = [await startSampleModel(), await startSampleWebhook()];
  const effects = { ...model.effects, notify: webhook.notify };
  return nodeDemo(options, effects, webhook.received).finally(model.close).finally(webhook.close);
}

async function nodeDemo(
  options: DemoOptions,
  effects: EffectSettings,
  notifications: readonly string[],
): Promise<number> {
  const print = options.json ? () => undefined : printLine;
  const started = await startLocalNode({
    dataDir: options.data,
    settings: {},
    effects,
    endsByInterrupt: !options.once,
    onPhase: ({ name, elapsedMs }) => print(`${green('up')} ${name} (${Math.round(elapsedMs)} ms)`),
  });
  if (!started.ok) return reportError(started.error, options.json);
  const node = started.value;
  const control = await startControlServer(node, options.data);
  if (!control.ok) {
    await node.close();
    return reportError(control.error, options.json);
  }
  const code = await showPrices(node, options, print, notifications);
  if (options.once) {
    await control.value.close();
    await node.close();
    return code;
  }
  const gateway = await startGatewayProcess({
    data: options.data,
    httpPort: await freePort(HTTP_PORT),
  });
  print(
    `\nThe node keeps running. Press Ctrl-C to stop it. In another terminal, try:\n\n  npx skein status\n  npx skein run hello --input '{"name":"you"}'`,
  );
  if (gateway?.url) printAccess(options.data, gateway.url, print);
  await node.ended;
  await gateway?.close();
  await control.value.close();
  await node.close();
  return code;
}

function printAccess(dataDir: string, url: string, print: (text?: string) => void): void {
  const key = consoleKeyOf(dataDir);
  if (!key.ok) return;
  print(`\nOpen the console in a browser:\n\n  ${url}/#key=${key.value}`);
  print('\nOr call the HTTP API:\n');
  print(`  KEY=${key.value}`);
  print(`  curl -H "authorization: Bearer $KEY" '${url}/v1/runs?waitMs=9000' \\`);
  print(`    -d '{"skill":"hello","input":{"name":"you"}}'`);
}

async function showPrices(
  node: SkeinNode,
  options: DemoOptions,
  print: (text?: string) => void,
  notifications: readonly string[],
): Promise<number> {
  const feed = await startPriceFeed();
  print(
    `${node.skills().length} skills: ${node
      .skills()
      .map(({ manifest }) => manifest.name)
      .join(', ')}`,
  );
  print(`The price feed at ${feed.url} hangs once, returns 503 once, then returns sample data.`);
  const { input, output } = SAMPLE_PRICE;
  print(
    `The model "${SAMPLE_MODEL}" is scripted, at a made-up price of ${input} per million input tokens and ${output} for output.\n`,
  );
  const onEvent = options.json
    ? () => undefined
    : progressPrinter(realPorts.clock.monotonicMs, printLine);
  const outcome = await node.execute(
    { target: { kind: 'plan', plan: commentedPlan(feed, SAMPLE_MODEL, SAMPLE_CHANNEL) } },
    onEvent,
  );
  await feed.close();
  const spans = await node.trace(outcome.correlationId, 'asked');
  if (options.json) printJson({ ...outcome, feedRequests: feed.requests(), notifications, spans });
  else {
    printLine();
    printLine(JSON.stringify(outcome.ok ? outcome.value : outcome.error, null, 2));
    printLine();
    showTrace(spans);
    printLine();
    for (const text of notifications) printLine(`The sample webhook received: ${text}`);
    printLine(`The run used ${usageText(outcome)}.`);
  }
  return outcome.ok ? 0 : 1;
}
