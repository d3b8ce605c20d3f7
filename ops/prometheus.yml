# Scrape every node: each tells of its own doors, disk and queues.
global:
  scrape_interval: 15s
  evaluation_interval: 15s

rule_files:
  - alerts.yml

scrape_configs:
  # One job for each cluster, with a name that begins with "commons".
  - job_name: commons
    authorization:
      credentials_file: token
    static_configs:
      - targets: ["localhost:8080", "localhost:8081", "localhost:8082"]
