/** The demo's plan: fetch with retries, transform, and require two of three executions to agree. */
const pricePlan = (feed: { readonly host: string; readonly url: string }) => ({
  plan: 'price report',
  grants: { http: { hosts: [feed.host], methods: ['GET'], privateAddresses: true } },
  input: { url: feed.url },
  steps: [
    {
      id: 'fetch',
      skill: 'http_call',
      input: { url: '${input.url}', timeoutMs: 400 },
      retry: { attempts: 4, minMs: 100, maxMs: 1_000 },
    },
    {
      id: 'summary',
      skill: 'json_transform',
      input: {
        value: '${steps.fetch.body.series}',
        ops: [{ sortBy: 'day' }, { slice: [-7] }, { mean: 'priceUsd' }, { round: 2 }],
      },
      verify: { replicas: 3, quorum: 2 },
    },
    {
      id: 'latest',
      skill: 'json_transform',
      input: { value: '${steps.fetch.body.series}', ops: [{ sortBy: 'day' }, { last: null }] },
      verify: { replicas: 3, quorum: 2 },
    },
  ],
  output: {
    source: '${steps.fetch.body.label}',
    symbol: '${steps.fetch.body.symbol}',
    latestUsd: '${steps.latest.priceUsd}',
    meanOfLast7DaysUsd: '${steps.summary}',
  },
});

/** The variant for one node: a language model comments on the result, and a channel is notified. */
export const commentedPlan = (
  feed: Parameters<typeof pricePlan>[0],
  model: string,
  channel: string,
) => {
  const { steps, output, grants, ...plan } = pricePlan(feed);
  const prompt =
    'Compare the price ${steps.latest.priceUsd} with its weekly mean ${steps.summary}.';
  return {
    ...plan,
    grants: { ...grants, llm: { models: [model] }, notify: { channels: [channel] } },
    steps: [
      ...steps,
      { id: 'comment', skill: 'ask_model', input: { model, prompt } },
      {
        id: 'notify',
        skill: 'notify',
        input: { channel, subject: 'Price report', text: '${steps.comment.text}' },
      },
    ],
    output: { ...output, comment: '${steps.comment.text}' },
  };
};

/**
 * The cluster variant: worker nodes fetch and compute, then post the result to the report service.
 */
export const clusterPlan = (
  feed: { readonly host: string; readonly url: string },
  reports: { readonly host: string; readonly url: string },
) => {
  const { steps, output, ...plan } = pricePlan(feed);
  const place = { labels: { role: 'worker' } };
  const http = {
    hosts: [feed.host, reports.host],
    methods: ['GET', 'POST'],
    privateAddresses: true,
  };
  const report = { latestUsd: '${steps.latest.priceUsd}', meanOfLast7DaysUsd: '${steps.summary}' };
  return {
    ...plan,
    grants: { http },
    steps: [
      ...steps.map((step) => ({ ...step, place })),
      {
        id: 'report',
        skill: 'http_call',
        place,
        input: { url: reports.url, method: 'POST', json: report, timeoutMs: 30_000 },
      },
    ],
    output: { ...output, receipt: '${steps.report.body.receipt}' },
  };
};
