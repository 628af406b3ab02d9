/** AI: language models for the `llm` capability, tenants' model quotas, and agent memory. */

import type { FeatureModule } from '../../runtime/index.ts';
import { fakeMemory } from './memory/fake-memory.ts';
import { openNodeMemories, withOffline } from './memory/node-memories.ts';
import { openTextWork } from './memory/text-work.ts';
import { tokenCounter, withCallMetrics } from './model-metrics.ts';
import { ModelService } from './models/model-service.ts';
import { spentOn, withTenantQuotas } from './tenant-quotas.ts';

export const feature: FeatureModule = {
  openFakeMemory: fakeMemory,
  attach: ({ node, options, ports, values, metrics, cluster, tenants, secrets, activeFormat }) => {
    const { llm = {} } = options.effects ?? {};
    const { clock, timers, http } = ports;
    const texts = openTextWork();
    const onUse = tokenCounter(metrics);
    const service = new ModelService({ http, secrets, clock, models: llm, onUse });
    const measured = withCallMetrics(service, {
      metrics,
      clock,
      names: Object.keys(llm),
      onCall: (code, seconds) => node.work?.local.indicators.countModelCall(code, seconds),
    });
    const limited = withTenantQuotas(measured, { tenants, values, clock, timers });
    const models = withOffline(limited, texts, llm);
    const { memories, ofTenants, begin, close } = openNodeMemories({
      cluster,
      options,
      ports,
      log: node.system.log,
      models: { embed: models.embed, rerank: limited.rerank },
      texts,
      values,
      activeFormat,
    });
    return {
      hooks: {
        models,
        memories,
        tenantMemories: ofTenants,
        modelSpend: (day) => spentOn(day, values),
      },
      start: begin,
      stop: close,
    };
  },
};
