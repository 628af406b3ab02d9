# Counts the words in text or CSV files, with one call for each chunk of up to 1 MiB, and writes one report.
#   npx skein run examples/plans/report.yaml README.md docs/*.md --out report.md
plan: report on files
input:
  files: []
steps:
  - id: count
    skill: ../skills/word_count
    forEach:
      items: ${input.files}
      chunkBytes: 1048576
      inFlight: 4
    input: ${item}
    verify: { replicas: 2, quorum: 2 }
  - id: report
    skill: ../skills/merge_counts
    input:
      pieces: ${steps.count}
    verify: { replicas: 3, quorum: 2 }
output: ${steps.report}
