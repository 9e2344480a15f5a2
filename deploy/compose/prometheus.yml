global:
  scrape_interval: 5s
  evaluation_interval: 5s
rule_files: [rules.yml]
scrape_configs:
  - job_name: oncesink
    static_configs:
      - targets: ["oncesink:9719"]
  - job_name: oncesink-monitor
    static_configs:
      - targets: ["monitor:9720"]
