module commons

go 1.19
