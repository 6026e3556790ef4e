# A nightly run on GitLab CI: four jobs split the test cases of schism.yaml, and a last job lists all their runs on one page.
# The jobs' image must contain `schism`. Include this file, or copy it to .gitlab-ci.yml.
stages: [run, index]
run:
  stage: run
  rules: [{ if: '$CI_PIPELINE_SOURCE == "schedule"' }]
  parallel: 4
  script:
    - schism run schism.yaml --runs "shards/$CI_NODE_INDEX" --time 10m --shard auto --seed "$CI_PIPELINE_ID"
  after_script:
    - schism heal --runs "shards/$CI_NODE_INDEX"
  artifacts:
    when: always
    expire_in: 30 days
    paths: [shards]
    reports:
      # The four `*` match the shard, the case, the faults and the run. `**` would also match the symlink `latest`, so one run
      # would be reported twice.
      junit: shards/*/*/*/*/junit.xml
index:
  stage: index
  rules: [{ if: '$CI_PIPELINE_SOURCE == "schedule"', when: always }]
  script:
    - schism merge shards/*
  artifacts:
    when: always
    paths: [runs]
